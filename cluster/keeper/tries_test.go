package keeper

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// TestTriesOfADrain (R35): the leader lets writes through a bounded number of times, and fences only after every
// proxy has stopped under the latest try.
func TestTriesOfADrain(t *testing.T) {
	t.Parallel()
	const never = 99
	for name, test := range map[string]struct {
		helps int  // the try that ends the work in flight at p1
		older bool // p2 knows no tries
		lets  []string
	}{
		"no stall":              {},
		"the second try helps":  {helps: 2, lets: []string{api.LetSingles, api.LetNewcomers}},
		"no try helps":          {helps: never, lets: append([]string{api.LetSingles, api.LetNewcomers}, slices.Repeat([]string{api.LetEverything}, 6)...)},
		"beside an older proxy": {helps: never, older: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, slowDocument, tuning{config: patient.config, waits: func(w *switching.Waits) { w.Point = time.Minute }})
				for i, p := range f.proxies {
					p.set(func(a *actor) { a.tries = i == 0 || !test.older })
					p.beat()
				}
				f.proxies[0].on(api.StopWritingProxyDatasource, func(_ context.Context, g given) (any, error) {
					switch body := bodyOf[api.StopWritingProxyDatasourceRequest](t, g); {
					case body.Try.Number >= test.helps:
						return nil, nil
					case body.PatienceMS > 0:
						return nil, api.Errorf(api.DrainStalled, "it stands still")
					}
					return nil, api.Errorf(api.DrainTimeout, "1 still in flight")
				})
				f.proxies[0].on(api.LetWritesThrough, f.proxies[0].untilNth(test.helps, api.DrainStalled))
				s := f.ended(f.startSwitch(1))

				orders := f.tape.of("")
				fence := slices.IndexFunc(orders, func(g given) bool { return g.name == api.FenceDatasource })
				for _, p := range f.proxies {
					var lets []string
					stopped := false // under the latest try, and before the fence
					for i, g := range orders {
						switch {
						case g.to != p.id:
						case g.name == api.LetWritesThrough:
							body := bodyOf[api.LetWritesThroughRequest](t, g)
							if lets, stopped = append(lets, body.Let), false; body.Try.Number != len(lets) || body.Try.Term == 0 || g.stamp.Step != api.StepStopping {
								t.Errorf("try %d: %s", len(lets), g)
							}
						case g.name == api.StopWritingProxyDatasource && i < fence:
							stopped = stopped || bodyOf[api.StopWritingProxyDatasourceRequest](t, g).Try.Number == len(lets)
						}
					}
					if !slices.Equal(lets, test.lets) || stopped != (test.helps != never) {
						t.Errorf("%s let through %v, want %v; it stopped before a fence: %v\n%s", p.id, lets, test.lets, stopped, f.tape.String())
					}
				}
				if test.helps == never {
					wantStates(t, s, undoneFrom(fsm.StateStopping)...)
					if s.Code != api.DrainTimeout {
						t.Errorf("the record says %d %s", s.Code, s.Error)
					}
					return
				}
				wantStates(t, s, wayDone...)
				if noted := slices.ContainsFunc(s.Steps, func(step api.SwitchStep) bool { return strings.Contains(step.Note, "let through 2 of at most 8") }); noted != (test.helps == 2) {
					t.Errorf("the steps: %+v", s.Steps)
				}
			})
		})
	}
}
