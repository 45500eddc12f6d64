package keeper

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestDeadPrimaryIsTheFirstFinding, and the keepers accept the failover that it names.
func TestDeadPrimaryIsTheFirstFinding(t *testing.T) {
	t.Parallel()
	const command = "zeroctl failover orders --from " + db0 + " --reason 'primary down'"
	for name, test := range map[string]struct {
		lose   func(f *rig, silence func(*actor))
		policy string
	}{
		"its server": {lose: func(f *rig, _ func(*actor)) { f.kill() }},
		"its server and a replica's host": {policy: fsm.PolicyAvailable, lose: func(f *rig, silence func(*actor)) {
			f.kill()
			silence(f.agents[2])
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, document(db0+", "+db1+", "+db2, "", "  backend_ping_count: 2\n"), short)
				silence := f.beating()
				if text := f.findingText("primary-down"); text != "" {
					t.Fatal(text)
				}
				test.lose(f, silence)
				var first api.Finding
				eventually(t, "the first finding has the command", func() bool {
					var view api.ClusterViewAnswer
					f.must(api.ClusterView, struct{}{}, &view)
					if len(view.Findings) == 0 {
						return false
					}
					first = view.Findings[0]
					if test.policy != "" {
						return len(first.Commands) == 0 && strings.Contains(first.Remedy, command+" --policy "+test.policy)
					}
					return len(first.Commands) == 1 && first.Commands[0].Shell == command
				})
				if first.Kind != "primary-down" || first.Group != "orders" || !strings.Contains(first.Text, "orders takes no writes") ||
					!strings.Contains(first.Text, db0+") has been down since 2") {
					t.Errorf("the first finding: %+v", first)
				}
				if s := f.ended(f.failOver(api.AnyIndex, test.policy)); s.State != fsm.StateDone {
					t.Fatalf("the failover is %s: %s", s.State, s.Error)
				}
				eventually(t, "the finding ends", func() bool { return f.findingText("primary-down") == "" })
			})
		})
	}
}
