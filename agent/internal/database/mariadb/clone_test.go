package mariadb

import (
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestHistory(t *testing.T) {
	for _, c := range []struct{ name, source, pos, want string }{
		{"one writer", "0-1-9", "0-1-7", "0-1-7"},
		{"writers of before", "0-1-4,0-2-6,0-3-9", "0-3-8", "0-1-4,0-2-6,0-3-8"},
		{"the last of a domain comes last", "0-1-4,0-9-2,0-3-9", "0-3-8", "0-9-2,0-1-4,0-3-8"},
		{"a writer that came back", "0-1-12,0-3-9", "0-3-8", "0-3-8"},
		{"domains", "0-1-4,1-1-5,2-2-2", "1-1-3,0-1-4", "0-1-4,1-1-3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			source := must[core.GTIDState](t)(core.ParseGTIDState(c.source))
			pos := must[core.GTIDPos](t)(core.ParseGTIDPos(c.pos))
			if got := core.JoinGTIDs(history(source, pos)); got != c.want {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

// A server is rebuilt from a copy of the primary's data, as mariadb-dump and mariadb-backup leave it: with a position, and
// an empty binary log. When it is the primary later, the others follow it.
func TestCloneInherits(t *testing.T) {
	t.Parallel()
	a, b, c := servers(t)
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b, c)
	a.exec(t, "SET GLOBAL read_only=1")
	must[core.Promoted](t)(b.server(t).Promote(t.Context(), free{})) // another writes: there are two origins
	from := func(n *node) core.Source {
		src := n.source()
		src.GTIDState = must[core.GTIDState](t)(must[core.State](t)(n.server(t).State(t.Context())).Executed()).String()
		return src
	}
	must[core.Following](t)(a.server(t).Follow(t.Context(), from(b)))
	must[core.Following](t)(c.server(t).Follow(t.Context(), from(b)))
	b.exec(t, "INSERT INTO app.t(v) VALUES (2)")
	caughtUp(t, b, a, c)

	pos := c.value(t, "SELECT @@global.gtid_slave_pos")
	c.exec(t, "STOP SLAVE; RESET SLAVE ALL; RESET MASTER; SET GLOBAL gtid_slave_pos='"+pos+"'")
	b.exec(t, "INSERT INTO app.t(v) VALUES (3)")
	must[core.Following](t)(c.server(t).Follow(t.Context(), from(b)))
	caughtUp(t, b, c)
	if has, want := from(c).GTIDState, from(b).GTIDState; has != want {
		t.Errorf("the clone knows of %s, its source of %s", has, want)
	}
	b.exec(t, "SET GLOBAL read_only=1")
	must[core.Promoted](t)(c.server(t).Promote(t.Context(), free{}))
	for _, n := range []*node{a, b} {
		if _, err := n.server(t).Follow(t.Context(), from(c)); errors.Is(err, core.ErrErrant) {
			t.Errorf("who has all that the clone has is said to be errant: %v", err)
		} else if err != nil {
			t.Error(err)
		}
	}
	c.exec(t, "INSERT INTO app.t(v) VALUES (4)")
	caughtUp(t, c, a, b)
}

// A restored server has only gtid_slave_pos. One replica follows it before it opens.
func TestRestoredPrimaryLogsEveryDomain(t *testing.T) {
	t.Parallel()
	_, b, c := servers(t)
	const restored = "STOP SLAVE; RESET SLAVE ALL; RESET MASTER; SET GLOBAL gtid_slave_pos='0-9-500,7-9-3'"
	b.exec(t, restored)
	c.exec(t, restored)
	src := b.source()
	src.GTIDState = "0-9-500,7-9-3"
	must[core.Following](t)(c.server(t).Follow(t.Context(), src))
	must[core.Promoted](t)(b.server(t).Promote(t.Context(), free{}))
	// A STOP SLAVE during the reconnect would end the new dump at once, which can hang its thread (DESIGN.md, "Stale dump threads").
	eventually(t, "the replica has reconnected or stopped", func() bool {
		return b.value(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND='Binlog Dump' AND STATE LIKE '%has sent all binlog%'") == "1" ||
			must[core.State](t)(c.server(t).State(t.Context())).Replication.IORunning == "No"
	})
	// Its agent would restart the replica, if the deleted file has stopped it. No agent repeats a lost acknowledgement
	// here, so the old dump thread must be gone, and the new one attached, before the commit.
	c.exec(t, "STOP SLAVE")
	succeed(t, b.proc.WaitAcknowledgers(t.Context(), 0))
	c.exec(t, "START SLAVE")
	succeed(t, b.proc.WaitAcknowledgers(t.Context(), 1))
	c.awaitReplication(t)
	b.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	if got := b.value(t, "SELECT @@gtid_binlog_pos"); !strings.HasSuffix(got, "-501,7-9-3") {
		t.Errorf("the promoted server has logged %s", got)
	}
	caughtUp(t, b, c)

	c.exec(t, restored)
	if err := c.server(t).SkipSequence(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	if got := c.value(t, "SELECT @@gtid_binlog_pos"); !strings.HasSuffix(got, ",7-9-3") {
		t.Errorf("the server that skips GTIDs has logged %s", got)
	}
}

// What a replica has received since its source was asked is not errant: an order to
// follow that was cut short when replication ran already, and came again.
func TestFollowAgainWithAnOldState(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	a.exec(t, "INSERT INTO app.t(v) VALUES (0)")
	src := a.source()
	src.GTIDState = must[core.GTIDState](t)(must[core.State](t)(a.server(t).State(t.Context())).Executed()).String()
	a.exec(t, "INSERT INTO app.t(v) VALUES (1)")
	caughtUp(t, a, b)
	if f, err := b.server(t).Follow(t.Context(), src); err != nil {
		t.Errorf("%+v, %v", f, err)
	}
}
