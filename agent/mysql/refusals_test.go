package mysql_test

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

// refusedUnchanged wants the primary refused with that cause, by every operation that would change it.
func (g *trio) refusedUnchanged(cause string) {
	g.Helper()
	for _, refusal := range []struct {
		what string
		err  error
	}{
		{"State", failure(g.a.State(g.ctx))}, // first, as in the agent
		{"SetReadOnly", g.a.SetReadOnly(g.ctx)},
		{"Fence", failure(g.a.Fence(g.ctx, mysql.FenceOptions{Bound: patience}))},
		{"Follow", failure(g.a.Follow(g.ctx, g.b.source()))},
		{"SemiSyncSource", g.a.SemiSyncSource(g.ctx, false)},
		{"Kill", g.a.Kill(g.ctx, "")},
	} {
		g.fails(refusal.what, refusal.err, mysql.ErrUnsupported)
		g.holds(strings.Contains(refusal.err.Error(), cause), "%s: %v, want %q", refusal.what, refusal.err, cause)
	}
	unchanged, err := g.a.root.Value(g.ctx, g.a.root.SQL("SELECT NOT @@global.read_only AND @@global.rpl_semi_sync_master_enabled"))
	g.holds(err == nil && unchanged == "1", "the server was changed: %v", err)
}

func TestMySQLRefusals(t *testing.T) {
	g := newTrio(t, mysql.MySQL)
	g.a.ExpectFlavor("")
	g.state(g.a)
	g.fails("SetReadOnly before any group is known", g.a.SetReadOnly(g.ctx), mysql.ErrUnsupported)
	g.fails("Kill before any group is known", g.a.Kill(g.ctx, ""), mysql.ErrUnsupported)

	g.a.ExpectFlavor(mysql.MySQL)
	g.stopReceiving(g.b, g.c)
	for _, c := range []struct{ cause, do, undo string }{
		{"gtid_mode is not ON", "SET GLOBAL gtid_mode=ON_PERMISSIVE", "SET GLOBAL gtid_mode=ON"},
		{"named replication channels", "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1' FOR CHANNEL 'other'", "RESET REPLICA ALL FOR CHANNEL 'other'"},
		{
			"Group Replication",
			"INSTALL PLUGIN group_replication SONAME 'group_replication.so'; SET GLOBAL group_replication_group_name='3e11fa47-71ca-11e1-9e33-c80aa9429562'",
			"UNINSTALL PLUGIN group_replication",
		},
	} {
		g.a.ExpectFlavor("") // a new agent reads the state before it hears of a group
		g.ok(g.a.root.Exec(g.ctx, "SET sql_log_bin=0", c.do))
		g.fails("State before any group is known", failure(g.a.State(g.ctx)), mysql.ErrUnsupported)
		g.a.ExpectFlavor(mysql.MySQL)
		g.refusedUnchanged(c.cause)
		g.ok(g.a.root.Exec(g.ctx, "SET sql_log_bin=0", c.undo))
		g.state(g.a)
	}

	// The keepers count on the end of a primary's lease, whatever has happened to the server since.
	g.ok(g.a.root.Exec(g.ctx, "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1' FOR CHANNEL 'other'"))
	g.holds(g.state(g.a).NamedConnections == 1, "the state hides the channel")
	g.ok(g.a.SetReadOnly(g.ctx))
	g.fails("State after the fence", failure(g.a.State(g.ctx)), mysql.ErrUnsupported)
	g.ok(g.a.root.Exec(g.ctx, "RESET REPLICA ALL FOR CHANNEL 'other'"))
}
