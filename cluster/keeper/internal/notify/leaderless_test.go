package notify

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// keepers are five, of which those that run reach each other. The rig's lock guards the maps.
type keepers struct {
	*rig
	running map[string]*Messenger
	leaders map[string]string // as each keeper sees it
}

func newKeepers(t *testing.T) *keepers {
	return &keepers{newRig(t, "mail", "ping"), map[string]*Messenger{}, map[string]string{}}
}

// start runs a keeper. Unless it has caught up, its state lacks the receivers.
func (k *keepers) start(name, dir string, caughtUp bool) (stop func()) {
	env := *k.env
	if !caughtUp {
		_, env.Store = envtest.New(k.t)
	}
	env.Name = func() string { return name }
	env.MemberID = env.Name
	env.Members = func() (list []api.Member) {
		for _, id := range []string{"k1", "k2", "k3", "k4", "k5"} {
			list = append(list, api.Member{ID: id, Name: id, Address: id})
		}
		return list
	}
	env.Leader = func() (hint api.LeaderHint) {
		k.locked(func() { hint.ID, hint.Address = k.leaders[name], k.leaders[name] })
		return hint
	}
	env.CallAt = func(ctx context.Context, at, request string, _ wire.Meta, body []byte) (*wire.Response, error) {
		var peer *Messenger
		k.locked(func() { peer = k.running[at] })
		if peer == nil {
			return nil, errors.New("down")
		}
		return peer.Handlers()[request](ctx, &wire.Request{Name: request, Body: body})
	}
	m := k.messenger(&env)
	m.Dir, m.CaughtUp = dir, func() bool { return caughtUp }
	k.locked(func() { k.running[name] = m })
	end := k.run(m.Run)
	return func() {
		end()
		k.locked(func() { delete(k.running, name) })
	}
}

func (k *keepers) elect(leader string, voters ...string) {
	k.locked(func() {
		for _, voter := range voters {
			k.leaders[voter] = leader
		}
	})
}

func TestLoneKeeperTellsOnceThroughRestarts(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		k, dir := newKeepers(t), t.TempDir()
		stop := k.start("k1", dir, true)
		time.Sleep(15 * time.Second)
		stop()
		stop = k.start("k1", dir, false)
		time.Sleep(10 * time.Second)
		k.want("mail", "began", "k2, k3, k4, k5", "orders takes no writes")
		stop()
		k.start("k1", dir, false)
		time.Sleep(time.Minute)
		k.want("ping", "")
		k.elect("k2", "k1", "k2")
		k.start("k2", "", true)
		k.lead()
		time.Sleep(time.Minute)
		if got := k.want("mail", "began over", "took 1m2"); got[0].Incident != got[1].Incident {
			t.Errorf("the end is for another incident: %+v", got)
		}
	})
}

func TestKeepersThatSeeEachOtherTellOnce(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		k := newKeepers(t)
		stop := k.start("k1", "", true)
		k.start("k2", "", true)
		time.Sleep(time.Minute)
		stop()
		time.Sleep(time.Minute)
		k.want("mail", "began", "k3, k4, k5")
		k.elect("k2", "k2")
		k.lead()
		time.Sleep(time.Minute)
		k.want("mail", "began over")
	})
}

func TestElectionsAndRebootsSendNothing(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		k, dir := newKeepers(t), t.TempDir()
		stop := k.start("k1", dir, true)
		time.Sleep(10 * time.Second)
		stop() // the last host of a site that is shut down
		time.Sleep(time.Hour)
		k.start("k1", dir, false)
		time.Sleep(10 * time.Second)
		k.locked(func() { k.hung = "mail" }) // its network is away
		time.Sleep(time.Minute)
		k.elect("k2", "k2")
		k.start("k2", "", true)
		k.locked(func() { k.hung = "" })
		time.Sleep(2 * time.Minute)
		k.want("mail", "")
	})
}
