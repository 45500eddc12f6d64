package shutdown

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestStopWaitsForItsTurn(t *testing.T) {
	const bound = 30 * time.Second
	for name, test := range map[string]struct {
		turnAfter, want                     time.Duration
		off, patient, old, noKeepers, stuck bool
	}{
		"nobody else stops":       {},
		"another host is back":    {turnAfter: 12 * time.Second, want: 12 * time.Second},
		"another host stays away": {turnAfter: time.Hour, want: bound - handOverReserve},
		"one bound for all":       {turnAfter: time.Hour, stuck: true, want: bound},
		"a power-off":             {turnAfter: time.Hour, off: true},
		"a container":             {turnAfter: time.Hour, patient: true},
		"older keepers":           {old: true},
		"no keepers":              {noKeepers: true, want: answerWait},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			contact := keepers.NewContact(time.Second)
			a := &Announcer{
				Dir: t.TempDir(), Boot: rolestate.BootID(), Contact: contact, Log: hclog.NewNullLogger(),
				Status:    func() health.Status { return health.Status{Memory: rolestate.Memory{HostGroup: "orders"}} },
				PowersOff: func(context.Context) (bool, error) { return test.off, nil },
			}
			ctx, cancel := context.WithCancel(t.Context())
			var all sync.WaitGroup
			defer all.Wait()
			defer cancel()
			began := time.Now()
			all.Go(func() { a.Run(ctx) })
			all.Go(func() {
				for !test.noKeepers && wait.Sleep(ctx, handOverLook/3) {
					turn, stop := contact.Stop()
					verdict := api.StopVerdict{ID: stop, Ready: !test.stuck}
					if turn != "" && !test.old {
						verdict = api.StopVerdict{ID: turn, Ready: time.Since(began) >= test.turnAfter}
					}
					contact.Record(api.HeartbeatAnswer{Grants: []api.Grant{{Stop: &verdict}}})
				}
			})
			_, err := handOver(ctx, a.Dir, bound, test.patient)
			if took := time.Since(began); took.Truncate(time.Second) != test.want || (err != nil) != test.stuck || contact.Stopping() == "" {
				t.Errorf("%v after %v, with the announcement %q", err, took, contact.Stopping())
			}
		})
	}
}
