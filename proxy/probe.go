package proxy

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/host"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/resolve"
)

// codeServerShutdown is the error of a MySQL server that is shutting down.
const codeServerShutdown = 1053

const (
	probeFloor = time.Second     // minimum timeout of a probe
	probeAgain = time.Second / 2 // the same, after a failure
)

// probeResult summarises the latest probes of a datasource.
type probeResult struct {
	Address     string
	LastSuccess time.Time // when it was sent; zero: never
	Failures    int       // in a row
	Error       string    // of the last probe, empty when it succeeded
}

// prober probes the primary of one host group. Its results are the evidence for this proxy's vote.
type prober struct {
	group *group
	probe func(ctx context.Context, address string) error // logs in to the server at address
	kept  func() *keptProbe                               // replaces probe in the loops; optional
	// failing follows each failed probe of the primary; optional.
	failing func()
	// request asks the keepers for a failover.
	request func(ctx context.Context, found probeResult)
	stop    context.CancelFunc
	done    chan struct{}  // closed when run has returned
	around  sync.WaitGroup // waits for the goroutines of lookAround and tryUsers

	mu       sync.Mutex
	requests requests
	asking   bool // a request is outstanding
	interval time.Duration
	needed   int // failures in a row for a vote
	result   probeResult
	silence  time.Time         // since when every probe has failed as in a gap; zero: the last one has not
	refusal  string            // why the running primary refused the last login
	others   map[string]string // login errors of the replicas, by address
	users    *api.UserLogins   // logins as the configured users; nil: none was answered
}

func (pr *prober) configure(s conf.Switch) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	pr.interval, pr.needed = s.PingInterval, s.PingCount
}

// record stores a probe's result. A new address resets the results. A server that answers with an
// error is alive, so the probe does not count as failed. Heartbeats report that error (noLogin).
func (pr *prober) record(address string, sent time.Time, err error) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.result.Address != address {
		pr.result, pr.requests = probeResult{Address: address}, requests{}
		pr.silence = time.Time{}
	}
	if !mayBeGap(err) {
		pr.silence = time.Time{}
	} else if pr.silence.IsZero() {
		pr.silence = sent
	}
	pr.result.Error, pr.refusal = "", ""
	if err != nil {
		pr.result.Error = probeError(err)
	}
	if answered(err) {
		if err != nil {
			pr.refusal = because(err)
		}
		pr.result.LastSuccess, pr.result.Failures, pr.requests = sent, 0, requests{}
		return
	}
	pr.result.Failures++
}

// probeError words a probe's error for heartbeats and votes.
func probeError(err error) string {
	return clip.Head(cmp.Or(host.Unresolved(err), err.Error()), maxConfError)
}

// answered reports whether a probe found a running server.
func answered(err error) bool {
	if err == nil {
		return true
	}
	if isAnotherServer(err) || errors.Is(err, errUnidentified) {
		return true
	}
	e, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && e.Code != codeServerShutdown
}

func (pr *prober) last() probeResult {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	return pr.result
}

// failed reports whether to request a failover now, and counts the request.
func (pr *prober) failed() (found probeResult, ask bool) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	r := pr.result
	if pr.asking || r.Failures == 0 || r.Failures < pr.needed || !pr.requests.due(lease.Now()) {
		return r, false
	}
	pr.asking = true
	return r, true
}

// justFailed reports whether the latest probe reached the failure threshold.
func (pr *prober) justFailed() bool {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	return pr.result.Failures == max(pr.needed, 1)
}

func (pr *prober) asked() {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	pr.asking = false
}

// evidence returns the probe results of an address, and whether they justify a vote.
func (pr *prober) evidence(address string) (found probeResult, enough bool) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.result.Address != address {
		return probeResult{Address: address}, false
	}
	return pr.result, pr.result.Failures > 0 && pr.result.Failures >= pr.needed
}

// times returns the probe interval and the next probe's timeout. The timeout is shorter after a
// failure, to detect a silent server sooner.
func (pr *prober) times() (pause, limit time.Duration) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.result.Failures > 0 {
		return pr.interval, max(pr.interval, probeAgain)
	}
	return pr.interval, max(pr.interval, probeFloor)
}

func (pr *prober) series() series {
	if pr.kept == nil {
		return eachLogsIn(pr.probe)
	}
	return pr.kept()
}

// run probes the gate's primary until ctx ends. The interval counts from start to start.
func (pr *prober) run(ctx context.Context) {
	defer close(pr.done)
	var asking sync.WaitGroup
	defer asking.Wait()
	probes := pr.series()
	defer probes.close()
	for {
		sent := time.Now()
		if current, _, known := pr.group.gate.Current(); known {
			_, limit := pr.times()
			attempt, cancel := context.WithTimeout(ctx, limit+pr.group.loginTime(current.Address))
			err := probes.probe(attempt, current.Address)
			cancel()
			if ctx.Err() != nil {
				return
			}
			_, wasDown := pr.evidence(current.Address)
			pr.record(current.Address, sent, err)
			if !answered(err) && pr.failing != nil {
				pr.failing()
			}
			if pr.justFailed() || wasDown && answered(err) { // report the change to the keepers at once
				pr.group.poke()
			}
			if found, ask := pr.failed(); ask {
				asking.Go(func() { defer pr.asked(); pr.request(ctx, found) })
			}
		}
		pause, _ := pr.times()
		if !probes.sleep(ctx, pause-time.Since(sent)) {
			return
		}
	}
}

// reprobe starts and stops probers to match the live configuration. It does nothing outside Run.
func (p *Proxy) reprobe() {
	p.mu.Lock()
	now := p.live.Load()
	if p.run == nil || p.run.Err() != nil || now.conf == nil {
		p.mu.Unlock()
		return
	}
	var over []*prober
	for name, pr := range p.probers {
		if now.groups[name] != pr.group {
			over = append(over, pr)
			delete(p.probers, name)
		}
	}
	for i := range now.conf.HostGroups {
		hg := &now.conf.HostGroups[i]
		pr := p.probers[hg.Name]
		if pr == nil {
			pr = p.newProber(hg.Name, now.groups[hg.Name])
		}
		pr.configure(hg.Switch)
	}
	p.mu.Unlock()
	end(over)
}

// newProber starts to probe a host group. mu is held.
func (p *Proxy) newProber(name string, g *group) *prober {
	ctx, cancel := context.WithCancel(p.run)
	pr := &prober{
		group: g, stop: cancel, done: make(chan struct{}), interval: probeFloor, others: map[string]string{},
		probe:   func(ctx context.Context, address string) error { return p.logIn(ctx, g, address, nil) },
		failing: p.wakeProbes,
		request: func(ctx context.Context, found probeResult) { p.request(ctx, g, found) },
	}
	pr.kept = func() *keptProbe { return &keptProbe{proxy: p, group: g, prober: pr, wake: make(chan struct{}, 1)} }
	p.probers[name] = pr
	go pr.run(ctx)
	pr.around.Go(func() { pr.lookAround(ctx) })
	pr.around.Go(func() { pr.tryUsers(ctx, p) })
	return pr
}

func (p *Proxy) stopProbers() {
	p.mu.Lock()
	var over []*prober
	for _, pr := range p.probers {
		over = append(over, pr)
	}
	clear(p.probers)
	p.mu.Unlock()
	end(over)
}

// end stops probers and waits for them.
func end(probers []*prober) {
	for _, pr := range probers {
		pr.stop()
	}
	for _, pr := range probers {
		<-pr.done
		pr.around.Wait()
	}
}

// failing reports whether the group's primary has failed this proxy's probes.
func (p *Proxy) failing(g *group) bool {
	p.mu.Lock()
	pr := p.probers[g.name]
	p.mu.Unlock()
	if pr == nil {
		return false
	}
	_, enough := pr.evidence(g.snapshot().Current.Address)
	return enough
}

// logIn is probe, and also records the primary's greeting.
func (p *Proxy) logIn(ctx context.Context, g *group, address string, keep func(*mysql.ProbeConn)) error {
	if primary, _, _ := g.gate.Current(); address != primary.Address {
		return p.probe(ctx, g, address, nil, keep) // a replica may run another version
	}
	defer g.probedOnce.Do(func() { close(g.probed) })
	return p.probe(ctx, g, address, g.greeted, keep)
}

// probe logs in to a datasource with the host group's account, and checks the server's identity.
// greeted and keep may be nil.
func (p *Proxy) probe(ctx context.Context, g *group, address string, greeted func(mysql.ServerGreeting), keep func(*mysql.ProbeConn)) error {
	var (
		is       mysql.Identity
		route    resolve.Route
		greeting *mysql.ServerGreeting
	)
	a, d := p.live.Load().accounts[g.name], p.dialer(g.name)
	d.Distances, d.Keep = &g.distances, keep
	d.Identified = func(who mysql.Identity) { is = who }
	d.Vouch = func(_ context.Context, _ string, r resolve.Route) error { route = r; return nil } // the probe itself asks who answers
	if greeted != nil {
		d.Greeted = func(said mysql.ServerGreeting) { greeting = &said }
	}
	err := d.Probe(ctx, address, a.user, a.password)
	g.noteProbe(address, err)
	if err == nil {
		err = g.identify(address, route, is)
	}
	doubted := isAnotherServer(err) || err != nil && route.Failure != nil
	if greeting != nil && !doubted {
		greeted(*greeting)
	}
	if err == nil || doubted { // another server's read_only is no evidence for a failover
		g.readOnly.Store(address, is.ReadOnly && !doubted)
	}
	if err != nil && route.Failure != nil && route.Failure.IsNotFound {
		return route.Failure // DNS says that the host is gone, so another server at its old address must not prevent the failover
	}
	return err
}

// isReadOnly reports whether the latest probe of a datasource found it read-only.
func (g *group) isReadOnly(address string) bool {
	found, _ := g.readOnly.Load(address)
	readOnly, _ := found.(bool)
	return readOnly
}
