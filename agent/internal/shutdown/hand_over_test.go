package shutdown

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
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

func TestHandOverEnds(t *testing.T) {
	const bound = 40 * time.Second
	for name, test := range map[string]struct {
		server             health.Status
		verdict            *api.StopVerdict
		noAgent, restarted bool
		patient            bool
		says               string
		after              time.Duration
		announced          bool
	}{
		"a restart":         {verdict: &api.StopVerdict{Ready: true, Text: "moved"}, says: "moved<nil>", announced: true, restarted: true},
		"no stop follows":   {verdict: &api.StopVerdict{Ready: true, Text: "moved"}, says: "moved<nil>", announced: true},
		"a lasting lag":     {verdict: &api.StopVerdict{Text: "lag"}, says: "within 40s: lag", after: bound, announced: true},
		"no keepers":        {says: "unreachable", after: answerWait, announced: true},
		"keepers that move": {patient: true, says: "unreachable", after: 35 * time.Second, announced: true},
		"no agent":          {noAgent: true, says: "no agent answers", after: answerWait},
		"the agent's stop":  {server: health.Status{Clone: health.Clone{Suspended: true}}, says: health.UnderClone},
		"a crash":           {server: health.Status{Dead: true}, says: "has ended"},
	} {
		simnet.Bubble(t, func(t *testing.T) {
			var pid atomic.Int64
			contact := keepers.NewContact(time.Second)
			a := &Announcer{Dir: t.TempDir(), Boot: rolestate.BootID(), Contact: contact, Log: hclog.NewNullLogger(), Status: func() health.Status {
				now := test.server
				now.PID, now.State.Reachable, now.Memory.HostGroup = int(pid.Load()), !now.Dead, "orders"
				return now
			}}
			ctx, cancel := context.WithCancel(t.Context())
			var all sync.WaitGroup
			defer all.Wait()
			defer cancel()
			if !test.noAgent {
				all.Go(func() { a.Run(ctx) })
			}
			all.Go(func() {
				for test.verdict != nil && wait.Sleep(ctx, handOverLook) {
					verdict := *test.verdict
					verdict.ID = contact.Stopping()
					contact.Record(api.HeartbeatAnswer{Grants: []api.Grant{{Stop: &verdict}}})
				}
			})
			began := time.Now()
			said := fmt.Sprint(handOver(ctx, a.Dir, bound, test.patient))
			if took := time.Since(began); !strings.Contains(said, test.says) || took.Truncate(time.Second) != test.after {
				t.Errorf("%s: %q after %v", name, said, took)
			}
			wait.Sleep(ctx, time.Second)
			if (contact.Stopping() != "") != test.announced {
				t.Errorf("%s: the heartbeats announce %q", name, contact.Stopping())
			}
			ends := noticeLasts
			if test.restarted {
				pid.Add(1)
				ends = time.Second
			}
			wait.Sleep(ctx, ends)
			if contact.Stopping() != "" {
				t.Errorf("%s: a running server still counts as stopping", name)
			}
		})
	}
}

// stalled is the context of a process that cannot run between two moments.
type stalled struct {
	context.Context
	from, until time.Time
}

func (s stalled) Done() <-chan struct{} {
	if !time.Now().Before(s.from) {
		wait.Sleep(s.Context, time.Until(s.until))
	}
	return s.Context.Done()
}

// A host that stood still has asked nobody in that time. To give up then would turn a switchover into a failover.
func TestHandOverOutlastsStall(t *testing.T) {
	for name, after := range map[string]time.Duration{"before the agent answers": 0, "before the keepers answer": time.Second} {
		simnet.Run(t, name, func(t *testing.T) {
			contact := keepers.NewContact(time.Second)
			a := &Announcer{Dir: t.TempDir(), Boot: rolestate.BootID(), Contact: contact, Log: hclog.NewNullLogger(), Status: func() health.Status {
				return health.Status{Memory: rolestate.Memory{HostGroup: "orders"}}
			}}
			ctx, cancel := context.WithCancel(t.Context())
			var all sync.WaitGroup
			defer all.Wait()
			defer cancel()
			from, until := time.Now().Add(after), time.Now().Add(after+2*answerWait)
			all.Go(func() { a.Run(stalled{ctx, from, until.Add(time.Second)}) })
			all.Go(func() {
				wait.Sleep(ctx, time.Until(until)+2*time.Second)
				contact.Record(api.HeartbeatAnswer{Grants: []api.Grant{{Stop: &api.StopVerdict{ID: contact.Stopping(), Ready: true, Text: "moved"}}}})
			})
			if said, err := HandOver(stalled{ctx, from, until}, a.Dir, 30*time.Second); said != "moved" {
				t.Errorf("%q, %v", said, err)
			}
		})
	}
}
