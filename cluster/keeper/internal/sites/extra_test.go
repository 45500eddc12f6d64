package sites_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestRefusedWatchIsANote(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := start(t, "2", 1)
		f.plan(api.SiteFollow, outside("old:3306", "secret"))
		f.await("it follows", func() bool { return f.view().Receiving })
		f.set(func() { f.found.ReadOnly, f.found.Still = true, true })
		f.plan(api.SitePromote, promote)
		f.await("it writes", f.writes.Load)
		noted := func() bool {
			var view api.ClusterViewAnswer
			f.must(api.ClusterView, struct{}{}, &view)
			return slices.ContainsFunc(view.Findings, func(found api.Finding) bool {
				return found.Severity == api.SeverityNote && strings.Contains(found.Text, "former source: access denied")
			})
		}
		f.set(func() { f.found.State, f.found.Refusals = "", []string{"access denied"} })
		f.await("the refusal is shown", noted)
		f.set(func() { f.found.Version = "" })
		f.await("a source that is switched off has no note", func() bool { return !noted() })
	})
}
