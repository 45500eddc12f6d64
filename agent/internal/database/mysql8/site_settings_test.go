package mysql8

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// TestMySQLSiteSettings gives the primary settings that a site may have, and an agent that connects afterwards.
func TestMySQLSiteSettings(t *testing.T) {
	a, _, _ := servers(t)
	setting := func(name, do, undo string, f func(t *testing.T, n *node)) {
		t.Run(name, func(t *testing.T) {
			succeed(t, a.proc.Exec(t.Context(), do))
			defer func() { succeed(t, a.proc.Exec(t.Context(), undo)) }()
			f(t, newNode(t, a.proc))
		})
	}
	for _, zone := range []string{"+13:00", "-12:00"} {
		setting("the age of a transaction at "+zone, "SET GLOBAL time_zone='"+zone+"'", "SET GLOBAL time_zone=SYSTEM", func(t *testing.T, n *node) {
			writer := n.login("app", "BEGIN", insertion(1))
			olderThan := func(limit time.Duration) bool {
				<-time.After(n.TransactionsFresh())
				list := must[[]core.Finding](t)(n.Preflight(t.Context(), core.PreflightOptions{Role: core.RoleMaster, MaxTransaction: limit}))
				return slices.ContainsFunc(list, func(f core.Finding) bool { return f.Rule == core.RuleLongTransactions && !f.OK })
			}
			testkit.Eventually(t, "the transaction is older than a moment", func() bool { return olderThan(time.Millisecond) })
			if olderThan(30 * time.Minute) {
				t.Error("a new transaction counts as old")
			}
			n.do(writer.try("ROLLBACK"))
		})
	}
	setting("limits on queries", "SET GLOBAL sql_select_limit=1, GLOBAL max_execution_time=1", "SET GLOBAL sql_select_limit=DEFAULT, GLOBAL max_execution_time=0",
		func(t *testing.T, n *node) {
			if st := n.state(); st.Uptime == 0 || st.RedoCurrent == 0 || st.Connections == 0 {
				t.Errorf("%+v", st)
			}
			refused(t, n.WaitPosition(t.Context(), n.state().ServerUUID+":1000", core.WaitSlice), core.ErrPositionTimeout)
		})
	setting("a persisted server_id and a filter",
		"SET PERSIST_ONLY server_id=77; SET PERSIST require_secure_transport=0; CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB=(app)",
		"RESET PERSIST; CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB=()", func(t *testing.T, n *node) {
			var names []string
			for _, h := range must[core.Readiness](t)(n.Readiness(t.Context(), nil)).Hazards {
				names = append(names, h.Name)
			}
			if got := strings.Join(names, ", "); got != "the persisted server_id, a replication filter" {
				t.Errorf("hazards: %s", got)
			}
		})
}

func TestMySQLFenceDespitePersistedReadOnly(t *testing.T) {
	_, b, _ := servers(t)
	b.exec("SET PERSIST_ONLY read_only=0")
	b.proc.Kill()
	succeed(t, b.proc.Start(t.Context()))
	b.exec("RESET PERSIST")
	if b.state().ReadOnly {
		t.Fatal("the server has started read-only, so the test proves nothing")
	}
	b.do(b.SetReadOnly(t.Context()))
	if !b.state().ReadOnly {
		t.Error("the server is not fenced")
	}
}
