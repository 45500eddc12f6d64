package mysql8

import "testing"

func TestMySQLLiftedDelayReturns(t *testing.T) {
	a, b, _ := servers(t)
	b.exec("STOP REPLICA")
	b.do(b.SetDelay(t.Context(), 3600))
	b.do(b.Resume(t.Context()))
	for i, goOn := range []func(){func() { b.follow(a.source()) }, func() { b.do(b.Resume(t.Context())) }} {
		a.insert(i + 1)
		a.delivers(b)
		b.drain()
		goOn()
		if r := b.state().Replication; r.SQLDelay != 3600 || r.IORunning == "No" || r.SQLRunning != "Yes" || b.Lifts.Lifted().DelayS != 0 {
			t.Fatalf("round %d: %+v", i, r)
		}
	}
	a.insert(3)
	a.delivers(b)
	b.has("1,2")
}
