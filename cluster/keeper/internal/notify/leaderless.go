package notify

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	watchEvery  = time.Second
	askWithin   = time.Second
	outageAfter = 12 * time.Second                             // far longer than an election
	secondLook  = 2 * (watchEvery + askWithin)                 // between reaching a receiver and telling it
	turnTakes   = secondLook + receiver.Timeout + 2*watchEvery // before the next keeper tries
	// restartWithin tells a keeper's restart during an outage from the start of a site that was shut down.
	restartWithin = 30 * time.Second
)

// standing answers OutageShow.
type standing struct {
	HasLeader bool   `json:"hasLeader"`
	Outage    outage `json:"outage"`
}

func (m *Messenger) showOutage(context.Context, *rpc.Request[struct{}]) (standing, error) {
	return standing{m.Env.Leader().ID != "", m.memory.get().Outage}, nil
}

// takeOutage stores an outage as an open incident, which the tracker then ends like any other.
func (m *Messenger) takeOutage(ctx context.Context, c *rpc.Request[outage]) (rpc.None, error) {
	state, err := m.Env.Store.Linearizable(ctx)
	if err != nil {
		return rpc.None{}, err
	}
	o := c.Body
	for _, row := range fsm.Incidents(state) {
		if row.ID != o.id() {
			continue
		}
		if row.Ended != 0 {
			return rpc.None{}, nil
		}
		o = o.joined(outage{row.Since, row.Told})
	}
	row := fsm.Incident{ID: o.id(), Key: outageKey, Title: outageTitle + atSite(state), Level: writesStopped, Since: o.Since, Told: o.Told}
	return rpc.None{}, propose.Report(ctx, m.Env, &fsm.RecordIncident{Incident: row})
}

// Run watches for a lasting loss of the leader, on every keeper, until ctx ends.
func (m *Messenger) Run(ctx context.Context) {
	m.recall()
	var tellers senders
	caughtUp, unsaved := false, false
	save := func() {
		err := m.memory.save(m.Dir)
		if err != nil && !unsaved {
			m.Env.Log.Warn("the copy of the receivers was not saved, so after a restart this keeper may send nothing without a leader", "error", err)
		}
		unsaved = err != nil
	}
	defer save()
	defer tellers.stop()
	for wait.Tick(ctx, watchEvery) {
		if len(m.memory.get().Fleet.Targets) == 0 && len(m.targets(m.Env.Store.State())) == 0 {
			continue
		}
		caughtUp = caughtUp || m.CaughtUp()
		if caughtUp {
			fleet := m.known(m.Env.Store.State())
			m.memory.change(func(r *recalled) { r.Fleet = fleet })
		}
		m.watch(ctx, &tellers)
		save()
	}
}

func (m *Messenger) recall() {
	if err := m.memory.load(m.Dir); err != nil {
		m.Env.Log.Warn("the copy of the receivers cannot be read, so this keeper sends nothing until it has had a leader", "error", err)
	}
	m.memory.change(func(r *recalled) {
		if len(r.Outage.Told) == 0 && m.Env.Now().Sub(display.Time(r.Outage.Since)) > restartWithin {
			r.Outage = outage{}
		}
	})
}

// watch is one round.
func (m *Messenger) watch(ctx context.Context, tellers *senders) {
	leader, now := m.Env.Leader(), m.Env.Now()
	var peers []*peerAnswer[standing]
	if leader.ID == "" {
		peers = askPeers[standing](ctx, m, askWithin, api.OutageShow, struct{}{})
	}
	member := slices.ContainsFunc(m.Env.Members(), func(k api.Member) bool { return k.ID == m.Env.MemberID() })
	if leader.ID != "" || !member || slices.ContainsFunc(peers, goesOn) {
		tellers.stop()
		m.endOutage(ctx, leader)
		return
	}
	turn := outageAfter
	m.memory.change(func(r *recalled) {
		r.Outage.Since, r.Missing = cmp.Or(r.Outage.Since, now.UnixNano()), nil
		for _, peer := range peers {
			if peer.err != nil {
				r.Missing = append(r.Missing, cmp.Or(r.Fleet.Keepers[peer.ID], peer.Address))
				continue
			}
			theirs := peer.answer.Outage
			r.Outage = r.Outage.joined(theirs)
			if theirs.Since != 0 && cmp.Or(cmp.Compare(theirs.Since, r.Outage.Since), cmp.Compare(peer.ID, m.Env.MemberID())) < 0 {
				turn += turnTakes
			}
		}
	})
	if r := m.memory.get(); now.Sub(display.Time(r.Outage.Since)) >= turn {
		tellers.keep(ctx, r.Fleet.Targets, m.tellOutage)
	}
}

// goesOn reports whether another keeper has a leader, or belongs to a fleet that this keeper has left.
func goesOn(peer *peerAnswer[standing]) bool {
	code, _ := api.CodeOf(peer.err)
	return peer.answer.HasLeader || code == api.Revoked || code == api.ForeignCluster
}

// endOutage forgets the outage. One that receivers know of first goes to the leader.
func (m *Messenger) endOutage(ctx context.Context, leader api.LeaderHint) {
	if o := m.memory.get().Outage; len(o.Told) > 0 {
		if leader.Address == "" {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, reachWithin)
		defer cancel()
		if err := rpc.Call(ctx, rpc.To(m.Env.CallAt, leader.Address), api.OutageReport, nil, o, nil); err != nil {
			m.Env.Log.Debug("the leader has not taken the outage yet", "error", err)
			return
		}
	}
	m.memory.change(func(r *recalled) { r.Outage, r.Missing = outage{}, nil })
}

// tellOutage tries until some keeper has told the receiver, or the outage ends.
func (m *Messenger) tellOutage(ctx context.Context, to target) {
	for failures := 0; !slices.Contains(m.memory.get().Outage.Told, to.id()); failures++ {
		err := m.tryOutage(ctx, to)
		if err != nil && failures == 0 && ctx.Err() == nil {
			m.Env.Log.Warn("a receiver was not told that there is no leader, and is tried again", "receiver", to.Name, "error", err)
		}
		if !wait.Sleep(ctx, wait.Jitter(retries.At(failures))) {
			return
		}
	}
}

func (m *Messenger) tryOutage(ctx context.Context, to target) error {
	address, err := m.address(to, m.memory.get().Fleet.Secrets[to.Secret])
	if err == nil {
		err = m.reach(ctx, address)
	}
	if err != nil || !wait.Sleep(ctx, secondLook) {
		return err
	}
	r := m.memory.get()
	if slices.Contains(r.Outage.Told, to.id()) {
		return nil
	}
	message := ofOutage(r.Outage, m.Env.Name(), r.Missing, r.Fleet.Groups[to.Cluster])
	message.Title += r.Fleet.AtSite
	message.Time = m.Env.Now().UTC()
	if err := m.send(ctx, address, message); err != nil {
		return err
	}
	m.memory.change(func(r *recalled) { r.Outage = r.Outage.joined(outage{r.Outage.Since, []string{to.id()}}) })
	return nil
}
