package node

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
)

// The old process keeps its stream connections open and says nothing, as a host does that has vanished.
func TestANewProcessEndsTheStreamsOfTheOld(t *testing.T) {
	r := newRig(t)
	a, b := r.node("a"), r.node("b")
	for side := range 2 {
		for _, loggedOut := range []bool{false, true} {
			listener, target := r.pair(a, b, loggedOut)
			old := []*terminal{listener, target}[side]
			s, err := listener.open("echo", "", loggedOut)
			r.must(err)
			if loggedOut {
				old.inv.Close()
				r.until("the login has ended", func() bool { return r.client(old.id.ClientID).Login == nil })
				r.caughtUp()
			}
			if fresh := r.login(a, old.id, "second"); side == 0 {
				listener = fresh
			}
			r.until("no stream runs", func() bool { return a.Running()+b.Running() == 0 })
			if _, err := io.ReadAll(s); err == nil {
				t.Error("the cut looks like a clean end")
			}
			r.caughtUp()
			r.finish(listener.open("echo", "", loggedOut))
		}
	}
}

func TestAVisitorWaitsForATargetThatHasJustLeft(t *testing.T) {
	r := newRig(t)
	a, b := r.node("a"), r.node("b")
	listener, target := r.pair(a, b, false)
	target.inv.Close()
	r.until("the login has ended", func() bool { return r.client(target.id.ClientID).Login == nil })
	r.commit(func() { r.rows.Clients[target.id.ClientID].Since = time.Now() })
	r.caughtUp()
	began := time.Now()
	if _, err := listener.open("echo", "", false); codeOf(err) != stream.Offline || time.Since(began) < routePatience {
		t.Fatalf("a target that stays away: %v after %v", err, time.Since(began))
	}
	r.until("the refused stream has ended", func() bool { return a.Running() == 0 })
	r.wg.Go(func() {
		for a.Running() == 0 && t.Context().Err() == nil {
			time.Sleep(time.Millisecond)
		}
		c := r.dial(b)
		if err := errors.Join(c.tryLogin(target.id, "first"), c.call(tunnel.TransferList, nil, struct{}{}, nil)); err != nil {
			t.Error(err)
		}
	})
	r.finish(listener.open("echo", "", false))
}

func TestAStandbyHearsThatTheLoginHasEnded(t *testing.T) {
	r := newRig(t)
	a, b := r.node("a"), r.node("b")
	id := r.join(a).id
	r.caughtUp()
	standBy := func() *terminal {
		c := r.dial(b)
		r.must(c.call(tunnel.Standby, tunnel.Terminal(id.ClientID), tunnel.LoginRequest{ClientID: id.ClientID, Token: id.Token}, nil))
		return c
	}
	early := standBy()
	if len(early.changes) > 0 {
		t.Error("an alarm for a client that is logged in")
	}
	r.commit(func() { r.rows.Clients[id.ClientID].Login, r.rows.Clients[id.ClientID].Ended = nil, api.EndedNodeGone })
	next(r, early.changes)
	next(r, standBy().changes)
}
