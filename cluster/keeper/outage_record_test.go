package keeper

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

func hasRule(s api.Switch, rule string) bool {
	return slices.ContainsFunc(s.Checks, func(c api.Check) bool { return c.Rule == rule })
}

func TestLateFailoverRecordsTheWholeOutage(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		f.beating()
		killed := time.Now()
		f.kill()
		wait.Sleep(t.Context(), 12*time.Second)
		for _, p := range f.proxies {
			p.set(func(p *actor) { p.unreachedMS = time.Since(killed).Milliseconds() })
		}
		wait.Sleep(t.Context(), 100*time.Millisecond)
		var view api.ClusterViewAnswer
		f.must(api.ClusterView, struct{}{}, &view)
		if len(view.Findings) < 2 {
			t.Errorf("the findings: %+v", view.Findings)
		}
		for _, found := range view.Findings { // nobody has asked before
			if found.Since.IsZero() || time.Since(found.Since) < 2*time.Second {
				t.Errorf("%s began at %v, and it is %v", found.Kind, found.Since, time.Now())
			}
		}
		s := f.ended(f.failOver(api.AnyIndex, ""))
		if off := time.Since(killed) - time.Duration(s.OutageMS)*time.Millisecond; off.Abs() > time.Second {
			t.Errorf("an outage of %v is recorded as %v ms: %+v", time.Since(killed), s.OutageMS, s.Checks)
		}
		if s.Choice == "" || s.Provisional || !hasRule(s, "the primary is gone") {
			t.Errorf("the record: %+v", s)
		}
	})
}

func TestFailoverDoesNotCallAWorkingPrimaryGone(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, steady)
		f.beating()
		if s := f.ended(f.failOver(1, "")); hasRule(s, "the primary is gone") || !hasRule(s, "an operator treats the primary as lost") || s.OutageMS != 0 || s.Choice != "" {
			t.Errorf("the record: %+v", s)
		}
	})
}
