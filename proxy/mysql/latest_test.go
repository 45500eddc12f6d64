package mysql

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// latestSteps are commands that name the latest prepared statement, in bursts: a client sends each burst at once.
func latestSteps() [][][]byte {
	command := func(code byte, parts ...[]byte) []byte { return append([]byte{code}, slices.Concat(parts...)...) }
	prepare := func(text string) []byte { return command(packet.ComStmtPrepare, []byte(text)) }
	latest := u32(prepared.LatestID)
	execute := func(tail ...byte) []byte { return command(packet.ComStmtExecute, latest, []byte{0, 1, 0, 0, 0}, tail) }
	text := func(s string) []byte { return execute(append([]byte{0, 1, 253, 0, byte(len(s))}, s...)...) }
	query := func(s string) []byte { return command(packet.ComQuery, []byte(s)) }
	return [][][]byte{
		{text("none")},
		{prepare("INSERT INTO audit VALUES (?)"), text("first")},
		{prepare("INSERT INTO missing VALUES (?)"), text("for another table")},
		{command(packet.ComStmtReset, latest)},
		{command(packet.ComStmtFetch, latest, u32(1))},
		{command(packet.ComStmtSendLongData, latest, []byte{0, 0}, []byte("lost")), text("after long data")},
		{prepare("UPDATE audit SET v = ? WHERE v = 'first'"), execute()},
		{execute(0)},
		{execute(0, 0)},
		{execute(0, 0, 1, 'x')},
		{execute(0, 1)},
		{execute(0, 2, 253, 0, 1, 'x')},
		{text("second")},
		{execute(0, 0, 1, 'x')}, // the types of the time before do not count
		{query("PREPARE p FROM 'INSERT INTO audit VALUES (7)'"), text("after a PREPARE in SQL")},
		{command(packet.ComStmtSendLongData, latest, []byte{0, 0}, []byte("lo")), execute(0, 1, 252, 0)},
		{command(packet.ComStmtReset, latest)},
		{prepare("INSERT INTO audit VALUES ('no parameters')"), execute()},
		{execute(0, 1)},
		{command(packet.ComStmtClose, latest), text("closed")},
		{prepare("SELECT * FROM audit ORDER BY v"), execute()},
		{command(packet.ComResetConnection), execute()},
		{query("SELECT GROUP_CONCAT(v ORDER BY v) FROM audit")},
	}
}

// answerTo reads the answer to a command, as far as a client can tell answers apart.
func (c *rawClient) answerTo(code byte) string {
	c.t.Helper()
	switch code {
	case packet.ComStmtSendLongData, packet.ComStmtClose:
		return "none"
	case packet.ComStmtFetch:
		_, _, err := c.fetched()
		return fmt.Sprint(err)
	case packet.ComStmtPrepare:
		p := c.packet()
		if p[0] == packet.HeadERR {
			e, _ := packet.ParseERR(p)
			return e.Error()
		}
		for range int(p[5]) + int(p[7]) { // columns and parameters, few of them
			c.packet()
		}
		return fmt.Sprintf("prepared with %d columns, %d parameters", p[5], p[7])
	}
	r := c.result()
	return fmt.Sprintf("%v, %d affected, status %#x, %q", r.err, r.ok.Affected, r.ok.Status, r.rows)
}

// TestLatestStatement compares what the proxy answers to commands with statement id -1 with what the server answers:
// sent in bursts, and with the session moved before each command.
func TestLatestStatement(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	play := func(address string, between func()) (answers []string) {
		c := raw(t, address, rawCaps)
		c.must("CREATE OR REPLACE TABLE audit (v VARCHAR(30))")
		for _, burst := range latestSteps() {
			var together []byte
			for _, command := range burst {
				together = packet.AppendPacket(together, 0, command)
			}
			if between == nil {
				if err := c.l.Write(together); err != nil {
					t.Fatal(err)
				}
			}
			for _, command := range burst {
				if between != nil {
					between()
					c.send(command[0], command[1:]...)
				}
				answers = append(answers, fmt.Sprintf("%q: %s", command, c.answerTo(command[0])))
			}
		}
		return answers
	}
	want := play(a.addr, nil)
	for _, tt := range []struct {
		name    string
		between func()
	}{{"in bursts", nil}, {"moved", func() { p.moveTo(t, a.addr) }}} {
		t.Run(tt.name, func(t *testing.T) {
			for i, got := range play(p.addr, tt.between) {
				if got != want[i] {
					t.Errorf("through the proxy %s\nwant %s", got, want[i])
				}
			}
		})
	}
}
