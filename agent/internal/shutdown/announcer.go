package shutdown

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

// Announcer is the agent's side of [HandOver]. It puts the stop into the heartbeats, and passes the keepers' verdict back.
type Announcer struct {
	Dir     string // the agent's data directory
	Boot    string
	Status  func() health.Status
	Contact *keepers.Contact
	Log     hclog.Logger
	// PowersOff reports whether the host is being turned off. Without it, no stop waits for a turn.
	PowersOff func(context.Context) (bool, error)
	Applier   Applier

	turn    turnWait
	verdict api.StopVerdict // on the newest request
	written api.StopVerdict
	pid     int       // of the server that is to stop
	asked   time.Time // when the request was last seen
	heard   time.Time // when the keepers last answered it
	looks   int       // for an answer since then
	patient bool      // as the request says
}

// Run answers requests until ctx ends.
func (a *Announcer) Run(ctx context.Context) {
	for wait.Tick(ctx, handOverLook) {
		var r request
		found, err := statefile.StopRequest.In(a.Dir).ReadInBoot(a.Boot, &r) // HandOver reports a request that gets no answer
		switch {
		case found && err == nil && clock.Until(r.Until) > 0:
			a.patient = r.Patient
			a.answer(ctx, r)
		case a.turn.id != "": // the command was ended, and the stop may follow at once
			a.announce()
		case a.Contact.Stopping() != "" && a.runsAgain():
			a.Contact.SetStopping("")
		}
	}
}

// runsAgain reports whether the server was restarted, or was not stopped after all.
func (a *Announcer) runsAgain() bool {
	now := a.Status()
	return now.State.Reachable && (now.PID != a.pid || time.Since(a.asked) > noticeLasts)
}

func (a *Announcer) answer(ctx context.Context, r request) {
	a.asked = time.Now()
	if r.ID != a.verdict.ID {
		a.begin(ctx, r)
	}
	if a.turn.id != "" {
		a.listenForTurn()
	} else if !a.verdict.Ready {
		a.listen()
	}
	switch {
	case a.verdict == a.written:
	case a.verdict.Ready && a.managesMariaDBReplica():
		a.Applier.endBefore(ctx, a.write)
	default:
		a.write()
	}
}

func (a *Announcer) managesMariaDBReplica() bool {
	now := a.Status()
	handsOff := slices.ContainsFunc(a.Contact.Grants(), func(g api.Grant) bool { return g.Apart == api.ApartHandsOff })
	return now.Memory.HostGroup != "" && !handsOff && !now.Dead && !now.OnMySQL() && now.State.Replication != nil
}

// write passes the verdict to the hand-over.
func (a *Announcer) write() {
	a.written = a.verdict
	if err := statefile.StopVerdict.In(a.Dir).Write(a.verdict); err != nil {
		a.Log.Warn("`zeroagent hand-over` gets no answer yet, and may end at its time limit", "error", err)
	}
}

func (a *Announcer) begin(ctx context.Context, r request) {
	a.dropTurn()
	a.verdict = api.StopVerdict{ID: r.ID, Ready: true}
	switch now := a.Status(); {
	case now.Clone.Suspended: // the agent itself waits for this stop
		a.verdict.Text = "nothing to hand over: " + now.Clone.Why()
	case now.Dead: // a crash must not pass for a clean stop
		a.verdict.Text = "nothing to hand over: the server has ended"
	case now.Empty:
		a.verdict.Text = "nothing to hand over: the server is empty"
	case now.Memory.HostGroup == "":
		a.verdict.Text = "nothing to hand over: the server is in no host group"
	default:
		a.verdict = api.StopVerdict{ID: r.ID, Text: "the keepers have not answered yet"}
		a.pid, a.looks = now.PID, 0
		if a.takesTurns(ctx, r) {
			a.askForTurn(r)
		} else {
			a.announce()
		}
	}
}

func (a *Announcer) announce() {
	a.turn = turnWait{}
	a.Log.Info("the database server is about to stop: asking the keepers to move its role")
	a.Contact.SetStopping(a.verdict.ID)
}

// listen takes the verdict from the last heartbeat's answer.
func (a *Announcer) listen() {
	last := a.Contact.Last()
	for _, g := range last.Grants {
		if g.Stop != nil && g.Stop.ID == a.verdict.ID {
			if !last.Answered.Equal(a.heard) {
				a.looks = 0
			}
			a.verdict, a.heard = *g.Stop, last.Answered
		}
	}
	if a.looks++; !a.verdict.Ready && a.looks > answerLooks && (!a.patient || a.looks > patientLooks) {
		a.verdict.Ready, a.verdict.Text = true, "it keeps its role: the keepers are unreachable or too old, or the host group is frozen"
	}
}
