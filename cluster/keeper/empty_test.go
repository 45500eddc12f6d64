package keeper

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// findingText returns the text of the finding of that kind, or "".
func (f *rig) findingText(kind string) string {
	f.t.Helper()
	var view api.ClusterViewAnswer
	f.must(api.ClusterView, struct{}{}, &view)
	if i := slices.IndexFunc(view.Findings, func(found api.Finding) bool { return found.Kind == kind }); i >= 0 {
		return view.Findings[i].Text
	}
	return ""
}

func TestEmptyKeepers(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{})
		want := func(when, part string) {
			t.Helper()
			if text := f.findingText("keepers-empty"); (text == "") != (part == "") || !strings.Contains(text, part) {
				t.Errorf("%s: %q, want %q", when, text, part)
			}
		}
		p := f.proxyOf("p1", "p1-1")
		p.beat()
		want("without databases", "")
		p.set(func(a *actor) { a.stamps = map[string]api.Stamp{"orders": {}} })
		p.beat()
		want("with a proxy's stored group", "remember orders")
		p.set(func(a *actor) { a.stamps = nil })
		p.beat()
		f.agent("a0", db0, "server-0")
		want("with an agent", db0)
		f.must(api.ConfigPush, api.ConfigPushRequest{Content: plainDocument}, nil)
		want("with a configuration", "")
	})
}
