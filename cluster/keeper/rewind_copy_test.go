package keeper

import (
	"context"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/rewind"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// newCopyable returns a standby without a backup storage, whose other site refuses clones.
func newCopyable(t *testing.T) *rewindable {
	w := newRewindable(t)
	w.stalled.Store(backingUp, true)
	w.leader().keeper.Load().rewinds.Sites = rewind.Sites{
		Source: func(*fsm.State, *fsm.HostGroup) (site.Source, error) {
			return site.Source{User: site.User("orders")}, nil
		},
		Donor: func(context.Context, *fsm.HostGroup) (site.Donor, error) {
			return site.Donor{}, api.Errorf(api.TaskRefused, "no server can donate")
		},
	}
	for _, a := range w.agents {
		a.on(api.StopReceivingDatasource, says(api.AgentState{})) // a scripted clone would not start replication again
		a.set(func(a *actor) {
			says := a.says
			a.says = func(b *api.AgentHeartbeatRequest) {
				says(b)
				b.Site = &api.SiteReport{SiteRole: api.SiteRole{Role: api.SiteStandby}, Following: !a.readOnly}
				b.ReadOnly, b.Tasks.CanRewind = true, false
			}
		})
	}
	wantCode(t, "a copy at a main site", w.startCopy(site.ByDump), api.InvalidSwitch)
	change := &fsm.ChangeSite{Group: "orders", To: fsm.Site{Role: fsm.SiteStandby}}
	if _, err := feature.Refused(w.leader().node.Propose(within(t), fsm.Header{}, change)); err != nil {
		t.Fatal(err)
	}
	w.beatAll()
	return w
}

func (w *rewindable) startCopy(by string) error {
	_, err := w.leader().keeper.Load().rewinds.StartCopy(within(w.t), w.state().Term(), "orders", site.Copy{By: by}, "test")
	return err
}

func (w *rewindable) copies(by, state string) {
	w.t.Helper()
	if err := w.startCopy(by); err != nil {
		w.t.Fatal(err)
	}
	w.reaches(state)
}

func TestCopyWithoutAStorage(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newCopyable(t)
		wantCode(t, "a rewind at a standby", w.ask(api.RewindStart, rewindRequest, nil), api.TaskRefused)
		wantCode(t, "an unknown way", w.startCopy("post"), api.BadRequest)
		w.copies(site.ByClone, fsm.RewindUndone)
		if why := w.record().Rewind.Error; !strings.Contains(why, "no server can donate") {
			t.Errorf("the copy is undone: %s", why)
		}
		w.stalled.Store(api.RewindSwap, true)
		w.copies(site.ByDump, fsm.RewindSwapping)
		if stopped := w.tape.of(api.StopReceivingDatasource); len(stopped) != 2 {
			t.Errorf("%d replicas have stopped before the swap", len(stopped))
		}
		w.changeLeader()
		w.stalled.Store(api.RewindSwap, false)
		w.reaches(fsm.RewindDone)
		if g := w.record(); len(g.History.Abandoned)+len(w.tape.of(api.RewindArchive))+len(w.tape.of(api.BackupDatasource)) > 0 || !g.Open() {
			t.Errorf("the group is %+v", g)
		}
	})
}

func TestCopyIsRepeatedWithoutItsLostPrimary(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		w := newCopyable(t)
		w.stalled.Store(api.RewindCommit, true)
		w.copies(site.ByDump, fsm.RewindCommitting)
		w.agents[0].set(func(a *actor) { a.dead = true })
		w.until("the copy is lost", func(g *fsm.HostGroup) bool { return w.leader().keeper.Load().rewinds.LostCopy(w.state(), g) })
		w.copies(site.ByDump, fsm.RewindCommitting)
		if on := w.record().Rewind.Address; on != db1 {
			t.Errorf("the copy goes to %s", on)
		}
	})
}
