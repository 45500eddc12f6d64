package agent

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// fileCase drives the owner of one state file.
type fileCase struct {
	// damaged reports whether the owner, in an agent that has started with a damaged file, does what the row says.
	// It is nil if the agent must not open.
	damaged func(r *rig) bool
	// prepare runs while the disk works. It is optional.
	prepare func(r *rig)
	// write makes the owner store something that contains the text stored, and returns the operation's error.
	write  func(r *rig) error
	stored string
	// again is the owner's next round, for statefile.OwnerRepeats.
	again func(r *rig)
}

func TestEveryFile(t *testing.T) {
	for _, row := range statefile.Rows() {
		if row.Storage == statefile.Unmanaged {
			continue
		}
		c := fileCases[row]
		if c.write == nil || c.stored == "" || (c.again != nil) != (row.Failure == statefile.OwnerRepeats) {
			t.Errorf("%s has no complete case in fileCases", row.Name)
			continue
		}
		t.Run(row.Name+"/damaged", func(t *testing.T) { simnet.Bubble(t, func(t *testing.T) { c.damage(t, row) }) })
		t.Run(row.Name+"/unwritable", func(t *testing.T) { simnet.Bubble(t, func(t *testing.T) { c.failWrite(t, row) }) })
	}
}

func (c fileCase) damage(t *testing.T, row *statefile.Row) {
	const torn = `{"torn`
	r := newLeased(t, replica())
	ok(t, r.Close())
	r.put(row, torn)
	if c.damaged == nil {
		if _, err := Open(config(r.dir, r.db)); !isDamage(err) || row.Damage != statefile.Refuse {
			t.Errorf("Open: %v, want a refusal that the row declares", err)
		}
	} else if !c.damaged(reopen(t, r.dir, r.db)) {
		t.Errorf("the owner does not do what the table says: %s", row.Consequence)
	}
	if stays := r.content(row) == torn; row.Damage != statefile.AssumeWorst && stays == (row.Damage == statefile.Discard) {
		t.Errorf("the damaged file stays: %v, against its row", stays)
	}
}

func (c fileCase) failWrite(t *testing.T, row *statefile.Row) {
	r := newLeased(t, replica())
	if c.prepare != nil {
		c.prepare(r)
	}
	ok(t, os.Rename(r.dir, r.dir+".away")) // unlike permissions, this stops root too
	err := c.write(r)
	briefly(r.files.Run)
	ok(t, os.Rename(r.dir+".away", r.dir))
	fails := row.Failure == statefile.FailsOperation
	if (err != nil) != fails || err != nil && !strings.Contains(err.Error(), row.Name) {
		t.Fatalf("the operation's error is %v; want one about the file: %v", err, fails)
	}
	briefly(r.files.Run)
	if got := r.content(row); strings.Contains(got, c.stored) != (row.Failure == statefile.Repeated) {
		t.Errorf("after the disk's return, the file has %q; the failed write had %q", got, c.stored)
	}
	if c.again != nil {
		c.again(r)
		if got := r.content(row); !strings.Contains(got, c.stored) {
			t.Errorf("after the owner's next round, the file has %q, want %q", got, c.stored)
		}
	}
}

// briefly runs a loop for a few of its rounds.
func briefly(loop func(context.Context)) {
	ctx, cancel := context.WithTimeout(context.Background(), 2500*time.Millisecond)
	defer cancel()
	loop(ctx)
}

func (r *rig) put(row *statefile.Row, content string) {
	ok(r.t, os.WriteFile(row.In(r.dir).Path(), []byte(content), 0o600))
}

// content returns "" for an absent file.
func (r *rig) content(row *statefile.Row) string {
	data, err := os.ReadFile(row.In(r.dir).Path())
	if !os.IsNotExist(err) {
		ok(r.t, err)
	}
	return string(data)
}

func TestRunningAgentRepeatsAFailedWrite(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		mend := r.broken(statefile.Crash.Name)
		r.seeRecovery()
		mend()
		for _, loop := range r.loops {
			briefly(loop)
		}
		if r.content(statefile.Crash) == "" {
			t.Error("no loop of the agent has stored the crash")
		}
	})
}

// withDoubts returns an agent that has every kind of doubt about its server's data.
func withDoubts(t *testing.T) *rig {
	r := newLeased(t, replica())
	r.put(statefile.Crash, `{"started":2000}`)
	r.put(statefile.Redo, `{"flushed":500}`)
	r.put(statefile.Claimed, `{"gtids":"`+claimedGTID+`"}`)
	r.put(statefile.Filters, `{"replicate_do_db":"shop"}`)
	r.put(statefile.Verdict, `{"drift":"shop.t"}`)
	return r.restart()
}

func (r *rig) doubts(want ...*statefile.Row) {
	r.t.Helper()
	for _, row := range []*statefile.Row{statefile.Crash, statefile.Redo, statefile.Claimed, statefile.Filters, statefile.Verdict} {
		if has := r.content(row) != ""; has != slices.Contains(want, row) {
			r.t.Errorf("%s exists: %v", row.Name, has)
		}
	}
	if last := r.heartbeat(1).LastCrash; (last != 0) != slices.Contains(want, statefile.Crash) {
		r.t.Errorf("the heartbeat has the crash %d", last)
	}
	r.probe(claimant())
	if err := r.follower.Ambiguous(); (err != nil) != slices.Contains(want, statefile.Claimed) {
		r.t.Errorf("the claims in memory: %v", err)
	}
}

// A clone can be undone after Rejoin, and the old data then needs its doubts.
func TestRejoinKeepsDoubts(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := withDoubts(t)
		r.server.SetSuspended(true)
		r.granted(unlisted(stamp(1, api.StepIdle), primary))
		ok(t, r.Rejoin(t.Context()))
		r.server.Check(t.Context())
		r.doubts(statefile.Crash, statefile.Redo, statefile.Claimed, statefile.Filters, statefile.Verdict)
	})
}

func TestRewindClearsDoubts(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := withDoubts(t)
		ok(t, r.AdmitRewound(t.Context()))
		r.doubts(statefile.Crash, statefile.Verdict)
	})
}

// One agent was killed just after a clone's commit, and the next stops halfway through the files.
func TestCloneClearsDoubtsDespiteKills(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := withDoubts(t)
		r.putClone(clone.Done, true)
		mend := r.broken(statefile.Filters.Name)
		briefly(r.recipient().Run)
		if !r.server.Status().Clone.Suspended {
			t.Error("the agent has resumed before it forgot the old data")
		}
		mend()
		r.put(statefile.Filters, `{"replicate_do_db":"shop"}`)
		r.doubts(statefile.Filters, statefile.Verdict)

		r = r.restart()
		briefly(r.recipient().Run)
		if task := r.server.Status().Clone; task.Runs() {
			t.Errorf("after the clone: %+v", task)
		}
		r.doubts(statefile.Verdict)

		r.seeRecovery() // of the new data
		r = r.restart()
		briefly(r.recipient().Run)
		r.doubts(statefile.Crash, statefile.Verdict)
	})
}

func TestCloneOutcomeIsStoredLate(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		r.putClone(clone.Running, false)
		interrupted := r.recipient()
		mend := r.broken(statefile.CloneJournal.Name)
		briefly(interrupted.Run)
		mend()
		if got := r.restart().recipient().Status(); got.State != clone.Failed {
			t.Errorf("the next process finds %+v", got)
		}
	})
}

func (r *rig) putClone(state clone.State, replaced bool) {
	journal, err := json.Marshal(map[string]any{"status": clone.Status{ID: "c", State: state}, "replaced": replaced})
	ok(r.t, err)
	r.put(statefile.CloneJournal, string(journal))
}
