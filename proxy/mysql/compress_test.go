package mysql

import (
	"bytes"
	"net"
	"os/exec"
	"strings"
	"testing"

	driver "github.com/go-sql-driver/mysql"
)

// TestCompressedClients: a driver and the command-line client, over what shrinks and what does not.
func TestCompressedClients(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	offer, _ := offersTLS(t)
	p := newProxy(t, a.addr, offer)
	for _, encrypted := range []string{"false", "skip-verify"} {
		c := p.conn(t, func(cfg *driver.Config) {
			cfg.TLSConfig = encrypted
			if err := cfg.Apply(driver.EnableCompression(true)); err != nil {
				t.Fatal(err)
			}
		})
		long := func(query string) string {
			return a.proc.Pick("SET STATEMENT group_concat_max_len=10000000 FOR "+query, "SELECT /*+ SET_VAR(group_concat_max_len=10000000) */"+query[len("SELECT"):])
		}
		for _, query := range []string{"SELECT REPEAT('x', 20000000)", "SELECT 'short'", "SELECT GROUP_CONCAT(SHA2(seq,512) SEPARATOR '') FROM shop.seq_1_to_5000"} {
			var direct, got []byte
			if err := a.root.QueryRow(long(query)).Scan(&direct); err != nil {
				t.Fatal(err)
			}
			if err := c.QueryRowContext(t.Context(), long(query)).Scan(&got); err != nil || !bytes.Equal(got, direct) {
				t.Errorf("%s: %d bytes, %v, want %d", query, len(got), err, len(direct))
			}
		}
		mustExec(t, c, "SET @kept = 7")
		p.moveTo(t, b.addr)
		var kept int
		if err := c.QueryRowContext(t.Context(), "SELECT @kept").Scan(&kept); err != nil || kept != 7 {
			t.Errorf("after a move: %d, %v", kept, err)
		}
		p.moveTo(t, a.addr)
	}
	_, port, _ := net.SplitHostPort(p.addr)
	out, err := exec.CommandContext(t.Context(), "mariadb", "--no-defaults", "--compress", "--protocol=tcp", "--host=127.0.0.1", "--port="+port,
		"--user="+testUser, "--password="+testPassword, "--skip-column-names", "--execute=SHOW STATUS LIKE 'Uptime'; SELECT REPEAT('y', 1000)").CombinedOutput()
	if err != nil || !strings.Contains(string(out), strings.Repeat("y", 1000)) {
		t.Errorf("mariadb --compress: %v\n%s", err, out)
	}
}
