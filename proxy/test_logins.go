package proxy

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/markers"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// maxUnused is how many users may arrive at once and be tested without a client. More wait for their first client.
	maxUnused = 1024
	// repeats is how many users are tested again in one period, however many there are.
	repeats = 10
)

// visited is the part of the data plane that remembers clients' logins. A released Clients need not have it.
type visited interface {
	Visit(user string) mysql.Visit
	CloseStrangers() int
}

var _ visited = (*mysql.Server)(nil)

func (p *Proxy) visit(user string) (v mysql.Visit) {
	if clients, ok := p.clients.(visited); ok {
		v = clients.Visit(user)
	}
	return v
}

// allowance limits how many users are tested again in one period. The constant repeats is the limit.
type allowance struct {
	period time.Duration
	resets wait.Window // of used
	used   int
}

func (a *allowance) take() bool {
	if a.resets.Allow(time.Now(), 1, a.period) {
		a.used = 0
	}
	if a.used >= repeats {
		return false
	}
	a.used++
	return true
}

// userTests decides which test logins of a host group are made, and keeps their results.
type userTests struct {
	every   time.Duration // between two rehearsals
	visit   func(user string) mysql.Visit
	login   func(ctx context.Context, l userLogin, u mysql.User, before attempt) (now attempt, silent bool)
	changes func(ctx context.Context, address string) (string, error) // mysql.Dialer.AccountChanges; optional

	counters map[string]string // the last answers of changes, by address
	asked    wait.Window       // of changes
	users    map[string]testedUser
	attempts map[userLogin]attempt
	routine  allowance // limits the repeated logins of accounts that work
	retries  allowance // limits the repeated logins of the other accounts
}

type testedUser struct {
	mysql.User
	chosen   bool
	refusals uint64 // clients' logins that servers had refused by the latest test
}

func newUserTests(every time.Duration) *userTests {
	t := &userTests{every: every, routine: allowance{period: every}, retries: allowance{period: every}}
	if every >= drill.DefaultEvery {
		t.routine.period = max(every, usersEvery)
	}
	return t
}

// choose returns the users to test. If more than maxUnused users are added at once, each is tested only once it has had a client.
func (t *userTests) choose(all []mysql.User) (chosen []mysql.User) {
	arrived := 0
	for _, u := range all {
		if t.users[u.Name].User != u {
			arrived++
		}
	}
	users := make(map[string]testedUser, len(all))
	for _, u := range all {
		was := t.users[u.Name]
		is := testedUser{u, was.chosen || was.User != u && arrived <= maxUnused || t.visit(u.Name).Seen(), was.refusals}
		users[u.Name] = is
		if is.chosen {
			chosen = append(chosen, u)
		}
	}
	t.users = users
	return chosen
}

// round makes the logins that are due, for about usersLook. It returns the logins of the chosen users, and how many results it has replaced.
func (t *userTests) round(ctx context.Context, addresses []string, all []mysql.User) (needed []userLogin, made int) {
	chosen := t.choose(all)
	needed = loginsOf(addresses, chosen)
	before, oldest := t.attempts, make(map[string]time.Time, len(chosen))
	t.attempts = make(map[userLogin]attempt, len(needed)) // of the live configuration only
	for _, l := range needed {
		a := before[l]
		t.attempts[l] = a
		if at, ok := oldest[l.name]; !ok || a.at.Before(at) {
			oldest[l.name] = a.at
		}
	}
	if len(chosen) > repeats { // fewer users are all tested in each period
		t.noteChanges(ctx, addresses)
	}
	alarmed := map[string]uint64{} // a server has refused a client since the latest test
	for _, u := range chosen {
		if n := t.visit(u.Name).Refusals; n != t.users[u.Name].refusals && time.Since(oldest[u.Name]) >= t.every {
			alarmed[u.Name], oldest[u.Name] = n, time.Time{}.Add(-1)
		}
	}
	slices.SortStableFunc(chosen, func(a, b mysql.User) int { return oldest[a.Name].Compare(oldest[b.Name]) })
	silent, end := map[string]bool{}, time.Now().Add(usersLook)
	for _, u := range chosen {
		if ctx.Err() != nil || made > 0 && time.Now().After(end) {
			break
		}
		refusals, alarm := alarmed[u.Name]
		n := t.test(ctx, u, addresses, alarm, silent)
		made += n
		if alarm && n > 0 {
			t.users[u.Name] = testedUser{u, true, refusals}
		}
	}
	return needed, made
}

// noteChanges outdates the results of each server that has changed an account. A server is asked again only when all its
// results are renewed, so that steady changes starve no user.
func (t *userTests) noteChanges(ctx context.Context, addresses []string) {
	if t.changes == nil || !t.asked.Allow(time.Now(), 1, t.every) {
		return
	}
	busy, changed, counters := map[string]bool{}, map[string]bool{}, map[string]string{}
	for l, a := range t.attempts {
		busy[l.address] = busy[l.address] || a.outdated
	}
	for _, address := range addresses {
		counters[address] = t.counters[address]
		if busy[address] {
			continue
		}
		if now, err := t.changes(ctx, address); err == nil {
			counters[address], changed[address] = now, now != t.counters[address]
		}
	}
	t.counters = counters
	for l, a := range t.attempts {
		if changed[l.address] && a.known {
			a.outdated = true
			t.attempts[l] = a
		}
	}
}

// test makes one user's due logins. A first or outdated login is always allowed, and any other needs an allowance.
func (t *userTests) test(ctx context.Context, u mysql.User, addresses []string, alarm bool, silent map[string]bool) (made int) {
	var paid *allowance
	for _, l := range loginsOf(addresses, []mysql.User{u}) {
		before := t.attempts[l]
		before.outdated = before.outdated || before.known && before.replay != u.Replay
		if silent[l.address] || !alarm && !before.outdated && !before.due(t.every) {
			continue
		}
		if !before.at.IsZero() && !before.outdated && paid == nil {
			from := &t.retries
			if !alarm && before.works() {
				from = &t.routine
			}
			if !from.take() {
				continue
			}
			paid = from
		}
		now, quiet := t.login(ctx, l, u, before)
		now.outdated, now.replay = before.outdated && quiet, u.Replay
		t.attempts[l] = now
		silent[l.address] = quiet
		if !now.at.Equal(before.at) {
			made++
		}
		if paid == &t.retries && (before.refused != "" && now.refused == "" || before.markers != "" && now.markers == "") {
			paid.used = max(paid.used-1, 0) // a successful retry is free, so that the findings of many repaired accounts clear quickly
		}
	}
	return made
}

// tryUsers logs in to the datasources as the group's users, one at a time, until ctx ends.
// No other check covers these accounts, because only proxies have the passwords.
func (pr *prober) tryUsers(ctx context.Context, p *Proxy) {
	t, name := newUserTests(p.cfg.RehearseEvery), pr.group.name
	t.visit = p.visit
	t.login = func(ctx context.Context, l userLogin, u mysql.User, before attempt) (attempt, bool) {
		return pr.tryUser(ctx, p.dialer(name), l, u, p.visit(u.Name), before)
	}
	t.changes = func(ctx context.Context, address string) (string, error) {
		a := p.live.Load().accounts[name]
		counters, err := p.dialer(name).AccountChanges(ctx, address, a.user, a.password)
		if err != nil {
			pr.group.log.Debug("changes of accounts are not seen", "error", err) // the probes report such a server
		}
		return counters, err
	}
	replicas := replicaMarkers{position: func(address string) gtid.Set {
		a := p.live.Load().accounts[name]
		position := p.dialer(name).Position(ctx, address, a.user, a.password)
		if err := position.Err(); err != nil {
			pr.group.log.Debug("a replica's markers are not judged", "error", err) // the probes report such a server
		}
		return position
	}}
	var last []userLogin
	var primary string
	for {
		needed, made := t.round(ctx, pr.group.addresses(), append(p.usersOf(name), p.provenUsers(name)...))
		if ctx.Err() != nil {
			return
		}
		current, _, _ := pr.group.gate.Current()
		if made > 0 || current.Address != primary || !slices.Equal(needed, last) {
			pr.noteUsers(summary(needed, t.attempts, shortfalls(t.attempts, current.Address)))
			replicas.review(current.Address, p.live.Load().observersOf(name), t.attempts)
			pr.group.markers.Store(new(append(markerFindings(p.cfg.Cluster, name, current.Address, t.attempts), replicas.findings(name, t.attempts)...)))
		}
		last, primary = needed, current.Address
		if !wait.Sleep(ctx, min(t.every, usersLook)) {
			return
		}
	}
}

// observersOf lists the servers of a host group that are never promoted.
func (l *live) observersOf(group string) []string {
	if l.conf != nil {
		if g, ok := l.conf.HostGroup(group); ok {
			return g.Observers
		}
	}
	return nil
}

// tryUser makes one login. silent reports a server that proves nothing about any account at present.
func (pr *prober) tryUser(ctx context.Context, d mysql.Dialer, l userLogin, u mysql.User, v mysql.Visit, before attempt) (_ attempt, silent bool) {
	limited, cancel := context.WithTimeout(ctx, probeFloor+2*pr.group.loginTime(l.address)) // it also reads privileges and markers
	defer cancel()
	now, reached := attempt{known: true, short: before.short}, false
	d.Granted, d.Greeted = func(g mysql.Grants) { now.grants = g }, func(mysql.ServerGreeting) { reached = true }
	if u.Replay {
		now.markers, d.Markers = before.markers, func(problem markers.Problem) { now.markers, now.checked = problem, true }
	}
	err := d.ProbeUser(limited, l.address, u, v)
	untested := errors.Is(err, mysql.ErrUntested)
	if untested && !reached {
		return attempt{}, false // an earlier result is of another kind of login, and could never be renewed
	}
	now.at = time.Now()
	switch {
	case mysql.Refused(err):
		now.refused = because(err)
		if before.refused == "" {
			pr.group.log.Warn("a configured user cannot log in to this server", "datasource", l.address, "user", l.name, "error", now.refused)
		}
	case err != nil:
		now.refused, now.known, now.grants, silent = before.refused, before.known, before.grants, !untested
	}
	wait.Sleep(ctx, usersGap)
	return now, silent
}

// dialer logs in to the servers of a host group.
func (p *Proxy) dialer(group string) mysql.Dialer {
	a := p.live.Load().accounts[group]
	address := p.live.Load().clientAddress[group]
	return mysql.Dialer{TLS: a.tls, ClientAddress: address.passed, AddressOptional: address.optional, Permit: p.permit, Vouch: p.Vouch, Dial: p.dial}
}
