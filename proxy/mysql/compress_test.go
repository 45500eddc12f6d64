package mysql

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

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

// TestCompressedConn: whatever is written arrives, in pieces of any size, with deadlines between them.
func TestCompressedConn(t *testing.T) {
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 1))
		codec := []compression{deflate{}, zstandard{}}[seed%2]
		near, far := net.Pipe()
		var want []byte
		for range rng.IntN(20) {
			part := bytes.Repeat([]byte{byte(rng.Uint32())}, rng.IntN(5000))
			if rng.IntN(2) == 0 {
				for i := range part {
					part[i] = byte(rng.Uint32())
				}
			}
			want = append(want, part...)
		}
		most := 1 + rng.IntN(3000)
		go func() {
			w := &compressedConn{Conn: near, codec: codec}
			for rest := want; len(rest) > 0; {
				n := min(len(rest), most)
				if _, err := w.Write(rest[:n]); err != nil {
					t.Error(err)
				}
				rest = rest[n:]
			}
			near.Close()
		}()
		r := &compressedConn{Conn: far, codec: codec}
		var got []byte
		buf := make([]byte, 700)
		for {
			_ = far.SetReadDeadline(time.Now().Add(time.Duration(rng.IntN(30)) * time.Microsecond)) // fails once the writer is done
			n, err := r.Read(buf)
			got = append(got, buf[:n]...)
			var late net.Error
			if errors.As(err, &late) && late.Timeout() {
				continue
			}
			if err != nil {
				if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrClosedPipe) {
					t.Error(err)
				}
				break
			}
		}
		far.Close()
		if !bytes.Equal(got, want) {
			t.Fatalf("seed %d: %d bytes arrived, %d were sent", seed, len(got), len(want))
		}
	}
}

// oneRead is a connection from which just b is read.
type oneRead struct {
	net.Conn
	io.Reader
}

func (c oneRead) Read(p []byte) (int, error) { return c.Reader.Read(p) }

// FuzzCompressed: no packet takes more memory than it may unpack to.
func FuzzCompressed(f *testing.F) {
	packed, err := deflate{}.pack(bytes.Repeat([]byte("a"), 1000))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(append([]byte{byte(len(packed)), 0, 0, 0, 0xe8, 3, 0}, packed...), false)
	f.Add([]byte{3, 0, 0, 0, 0, 0, 0, 1, 2, 3}, true)
	f.Add([]byte{0xff, 0xff, 0xff, 0, 0xff, 0xff, 0xff}, true)
	f.Fuzz(func(t *testing.T, sent []byte, zstd bool) {
		var codec compression = deflate{}
		if zstd {
			codec = zstandard{}
		}
		c := &compressedConn{Conn: oneRead{Reader: bytes.NewReader(sent)}, codec: codec}
		buf := make([]byte, 1<<16)
		for {
			if _, err := c.Read(buf); err != nil {
				return
			}
			if cap(c.raw) > 4*len(sent)+64 {
				t.Fatalf("%d bytes kept of %d", cap(c.raw), len(sent))
			}
		}
	})
}
