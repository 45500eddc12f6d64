package proxy

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	voteProbe = 2 * time.Second // timeout for the probe of a candidate
	// probesNow bounds all probes of the primary that one vote runs, beyond a round trip each.
	// A live host refuses a dead server's port at once.
	probesNow = 250 * time.Millisecond
)

// ProxyVoteFetchProcessor votes yes if the primary has failed this proxy's probes and the candidate
// accepts a login. The vote includes the evidence.
func (p *Proxy) ProxyVoteFetchProcessor(ctx context.Context, _ *wire.Request, body api.ProxyVoteFetchRequest) (any, error) {
	g, err := p.group(body.HostGroup)
	if err != nil {
		return nil, err
	}
	candidate, err := g.addressOf(body.ToIndex)
	if err != nil {
		return nil, err
	}
	current := g.snapshot().Current.Address
	if current == "" {
		return nil, api.Errorf(api.NotReady, "host group %s has no server here yet", body.HostGroup)
	}
	vote := api.ProxyVote{HostGroup: body.HostGroup, FromIndex: g.indexOf(current), ToIndex: body.ToIndex}
	p.mu.Lock()
	pr := p.probers[body.HostGroup]
	p.mu.Unlock()
	enough := false
	if pr != nil {
		var found probeResult
		if found, enough = pr.evidence(current); !enough && body.ProbeNow {
			found, enough = pr.probeNow(ctx, found, g.distances.To(current))
		}
		vote.Failures, vote.Error = found.Failures, found.Error
		if !found.LastSuccess.IsZero() {
			at := found.LastSuccess.UTC()
			vote.LastSuccess = &at
		}
	}
	ctx, cancel := context.WithTimeout(ctx, voteProbe)
	defer cancel()
	err = p.probe(ctx, g, candidate, nil, nil)
	vote.TargetReachable = err == nil
	if err != nil {
		vote.TargetError = because(err)
		p.dialled.Store(candidate, true) // a kept connection would hide the refusal
	}
	if pr != nil && candidate != current && !errors.Is(err, context.Canceled) && pr.noteLogin(candidate, err) {
		p.poke() // the keepers' next choice depends on it
	}
	vote.Vote = enough && vote.TargetReachable
	return vote, nil
}

// probeNow continues the timed probes in found without pauses, until enough have failed in a row or the server answers.
// A probe that runs out of time counts for nothing, because its timeout is shorter than a timed probe's.
//
// The results count for one vote only. They never make this proxy request a failover or sever a transaction.
func (pr *prober) probeNow(ctx context.Context, found probeResult, roundTrip time.Duration) (_ probeResult, enough bool) {
	pr.mu.Lock()
	needed := max(pr.needed, 1)
	pr.mu.Unlock()
	deadline := time.Now().Add(probesNow + time.Duration(needed)*roundTrip)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for found.Failures < needed {
		sent := time.Now()
		err := pr.probe(ctx, found.Address)
		switch {
		case answered(err):
			return probeResult{Address: found.Address, LastSuccess: sent}, false
		case ctx.Err() != nil || !time.Now().Before(deadline): // a socket's deadline can fire before the context's
			return found, false
		}
		found.Failures, found.Error = found.Failures+1, probeError(err)
	}
	return found, true
}
