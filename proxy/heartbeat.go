package proxy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/host"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// defaultBeat is the heartbeat interval until a keeper sets one between minBeat and maxBeat.
	defaultBeat = 400 * time.Millisecond
	minBeat     = 50 * time.Millisecond
	maxBeat     = 10 * time.Second
	// firstRetry is the pause after a failed heartbeat, and doubles up to lastRetry. Both are short: elections end soon, and
	// leases are running out.
	firstRetry = 20 * time.Millisecond
	lastRetry  = 80 * time.Millisecond
	// silence is how long keepers may be silent before the proxy logs it. An election or a start takes less.
	silence = time.Second
	// twinRetry is the pause of a proxy whose name another process has.
	twinRetry = time.Second
)

// beat sends heartbeats and applies the answers until ctx ends. It logs an outage once.
func (p *Proxy) beat(ctx context.Context, link Link) {
	interval, retries := defaultBeat, wait.Backoff{Min: firstRetry, Max: lastRetry}
	told, disobeyed, heard := false, false, time.Now()
	for seq := uint64(1); ctx.Err() == nil; seq++ {
		sent := lease.Now() // R10: the lease counts from here, before any redirect or wait
		answer, life, err := p.ask(ctx, link, seq)
		if ctx.Err() != nil {
			return
		}
		pause := interval
		if p.noteConflict(err) {
			told, heard, pause = false, time.Now(), twinRetry
		} else if err != nil {
			if !told && time.Since(heard) >= silence {
				told = true
				p.log.Warn("no keeper answers; keeping the last known state", "error", err)
			}
			if errors.Is(err, errNotConnected) {
				retries.Reset() // nothing was sent, so no keeper needs a pause
			}
			pause = min(retries.Next(), interval)
		} else {
			if told {
				p.log.Info("keepers answer again", "after", time.Since(heard).Round(time.Millisecond))
			}
			told, heard = false, time.Now()
			retries.Reset()
			p.told(answer.Voters)
			p.rest(answer.Rest)
			p.addresses(answer.Addresses)
			p.answered.Store(int64(time.Since(p.started)))
			if answer.IntervalMS > 0 {
				interval = min(max(time.Duration(min(answer.IntervalMS, maxBeat.Milliseconds()))*time.Millisecond, minBeat), maxBeat)
			}
			err = p.obey(ctx, link, life, sent, answer)
			// A slow answer leaves less of the lease, so the next heartbeat is due sooner.
			pause = min(max(interval-lease.Now().Sub(sent), minBeat), interval)
			switch {
			case ctx.Err() != nil:
				return
			case err != nil && !disobeyed:
				p.log.Error("cannot apply the answer of the keepers", "error", err)
			case err == nil && disobeyed:
				p.log.Info("the answers of the keepers apply again")
			}
			disobeyed = err != nil
		}
		select {
		case <-ctx.Done():
		case <-p.wake:
		case <-time.After(pause):
		}
	}
}

// noteConflict reports whether the keepers refused this proxy, because another process has its name. It logs the first refusal.
func (p *Proxy) noteConflict(err error) bool {
	refusal, refused := errors.AsType[*api.Error](err)
	if !refused || refusal.Code != api.Conflict {
		if err == nil {
			p.conflict.Store(nil)
		}
		return false
	}
	p.answered.Store(int64(time.Since(p.started)))
	if p.conflict.Swap(&refusal.Msg) == nil {
		p.log.Error("the keepers refuse this proxy, so it sends no writes", "reason", refusal.Msg)
	}
	return true
}

// ask registers if necessary, and sends one heartbeat.
func (p *Proxy) ask(ctx context.Context, link Link, seq uint64) (api.HeartbeatAnswer, uint64, error) {
	var answer api.HeartbeatAnswer
	s := p.stand()
	if err := connected(link); err != nil {
		return answer, s.life, err
	}
	p.line.beating.Lock()
	defer p.line.beating.Unlock()
	if p.line.gone {
		return answer, s.life, errors.New("this process has left the keepers' list")
	}
	if heard := p.line.heard.Load(); p.line.beside.Load() || heard != nil && heard.Instance {
		p.registered(s.life) // the heartbeat lists an instance
	} else if s.status == api.StatusReady && !s.registered && !s.leaving {
		if err := p.call(ctx, link, api.ProxyRegister, api.ProxyRegisterRequest{Version: p.cfg.Version}, nil); err != nil {
			return answer, s.life, err
		}
		p.registered(s.life)
	}
	ctx, cancel := context.WithTimeout(ctx, patience(p.cfg.CallTimeout, time.Duration(p.leaseMS.Load())*time.Millisecond))
	defer cancel()
	if err := p.call(ctx, link, api.ProxyHeartbeat, p.heartbeat(seq, s.status), &answer); err != nil {
		return answer, s.life, err
	}
	if answer.Seq != seq {
		return answer, s.life, fmt.Errorf("heartbeat %d was answered as %d", seq, answer.Seq)
	}
	p.line.heard.Store(new(answer))
	p.leaseMS.Store(min(max(answer.LeaseMS, 0), lease.Longest.Milliseconds()))
	return answer, s.life, nil
}

// leaseUntil returns the granted lease's end, counted from the sending of the heartbeat (R10). 0 means no lease.
func leaseUntil(sent lease.Instant, answer api.HeartbeatAnswer) lease.Instant {
	if answer.LeaseMS <= 0 {
		return 0
	}
	return sent.Add(time.Duration(min(answer.LeaseMS, lease.Longest.Milliseconds())) * time.Millisecond)
}

// obey applies a heartbeat's answer. An error in one host group does not affect the others.
func (p *Proxy) obey(ctx context.Context, link Link, life uint64, sent lease.Instant, answer api.HeartbeatAnswer) error {
	// A proxy that has stopped itself follows the primaries and the configuration, to know when to return. Its groups stay held.
	if !p.counted(life, answer.Status) && p.stand().stopped == "" {
		return nil
	}
	err := p.take(sent, answer) // first, because a lease must not wait for the configuration
	if answer.ConfVersion != "" && p.wants(answer.ConfVersion) {
		fetched := p.fetch(ctx, link)
		err = errors.Join(fetched, p.take(sent, answer)) // again, for new groups
	}
	p.becomeUp(life)
	return err
}

// grantWorkers bounds the grants that are applied at once.
const grantWorkers = 16

// take applies an answer's grants concurrently. Each may sync its group's file, and hundreds of syncs in a row would
// delay the next heartbeat beyond the lease.
func (p *Proxy) take(sent lease.Instant, answer api.HeartbeatAnswer) error {
	errs := make([]error, len(answer.Grants))
	var workers sync.WaitGroup
	for first := range min(len(answer.Grants), grantWorkers) {
		workers.Go(func() {
			for i := first; i < len(answer.Grants); i += grantWorkers {
				g, err := p.group(answer.Grants[i].HostGroup)
				if err != nil {
					continue // the group's configuration has not arrived yet
				}
				errs[i] = g.take(answer.Grants[i], sent, leaseUntil(sent, answer))
			}
		})
	}
	workers.Wait()
	return errors.Join(errs...)
}

// take passes a grant to the group's gate, read servers and feed.
func (g *group) take(grant api.Grant, sent, until lease.Instant) error {
	g.beatTook.Store(int64(lease.Since(sent)))
	err := g.grant(grant, until)
	if err == nil && g.snapshot().Stamp == grant.Stamp { // a stale grant was ignored
		g.confirmed.Answered(sent)
		g.gate.ExpectStops(grant.Stopping)
	}
	g.keepReaders(grant, until)
	g.tellFeed(grant, sent)
	return err
}

// wants reports whether a version is neither applied nor recently refused.
func (p *Proxy) wants(version string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.live.Load()
	if now.conf != nil && version == now.ConfigID {
		return false
	}
	return p.retry.due(version)
}

// fetch gets the live configuration and applies it.
func (p *Proxy) fetch(ctx context.Context, link Link) error {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.CallTimeout)
	defer cancel()
	resp, err := link.Call(ctx, api.ConfigFetch, nil, []byte("{}"))
	if err != nil {
		return fmt.Errorf("%s: %w", api.ConfigFetch, err)
	}
	v := version{resp.Meta.Get(api.MetaConfigID), string(resp.Data)}
	p.applying.Lock()
	defer p.applying.Unlock()
	if err := p.apply(v); err != nil {
		return fmt.Errorf("configuration %s is not applied, the one before stays: %w", clip.Head(v.ConfigID, 64), err)
	}
	return nil
}

// maxInFlight limits the transactions that a heartbeat lists per host group.
const maxInFlight = 5

// heartbeat builds the proxy's report.
func (p *Proxy) heartbeat(seq uint64, status string) api.ProxyHeartbeatRequest {
	now := p.live.Load()
	beat := api.ProxyHeartbeatRequest{
		ClusterName: p.cfg.Cluster, Address: p.cfg.Address, Status: status, SystemInfo: host.SystemInfo(), ConfVersion: now.ConfigID,
		Seq: seq, Incarnation: p.incarnation, Stamps: map[string]api.Stamp{}, Rehearsal: p.rehearsed(), KnowsRewind: p.knowsRewind(),
		KnowsFlavor: true, Reads: p.readReports(now), Feeds: now.feeds, KnowsTries: true, KnowsReplay: true, Confirmed: confirmedIn(now.groups),
		KnowsEdition: conf.NewestEdition, Statements: p.statementCounts(), MayReplay: now.mayReplay, ReplayHolds: map[string]string{},
	}
	beat.Beside, beat.Version, beat.AsksOthers = p.line.beside.Load(), p.cfg.Version, p.stopRule().Active
	beat.Addresses, beat.Behind = p.addresses(nil), p.cfg.Behind
	beat.Readers, beat.ReaderPort = readerReports(now), p.readerPort()
	p.reportSites(&beat, now)
	for name, g := range now.groups {
		beat.Stamps[name] = g.snapshot().Stamp
		if g.gate.Until() <= lease.Now() || g.awaitsGrant() {
			beat.Leaseless = append(beat.Leaseless, name)
		}
		if id := g.replays.HoldID(); id != "" {
			beat.ReplayHolds[name] = id
		}
		mayLose := g.gate.Paused() > 0 && slices.Contains(now.mayReplay, name) // first: a session notes its loss, and then releases its ticket
		if mayLose || g.replays.Replaying() {
			beat.Replaying, beat.ClientsWait = append(beat.Replaying, name), true
		} else if g.feedAsks.Swap(false) || g.replays.Waiting() {
			beat.ClientsWait = true
		}
		if held, _ := g.gate.Held(); held > 0 {
			if beat.Held == nil {
				beat.Held = map[string]int{}
			}
			beat.Held[name] = held
		}
		if list := g.inFlight(time.Second); len(list) > 0 {
			if beat.InFlight == nil {
				beat.InFlight = map[string][]api.InFlight{}
			}
			beat.InFlight[name] = list
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	beat.Probes = p.findings()
	beat.ConfError = p.confError
	return beat
}

// confirmedIn returns the positions up to which the groups' clients got an OK.
func confirmedIn(groups map[string]*group) api.ConfirmedByGroup {
	all := make(api.ConfirmedByGroup, len(groups))
	for name, g := range groups {
		all[name] = g.confirmed.Report()
	}
	return all
}

// call asks the keepers' leader.
func (p *Proxy) call(ctx context.Context, link Link, name string, body, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.CallTimeout)
	defer cancel()
	if err := rpc.Call(ctx, link.Call, name, nil, body, answer); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
