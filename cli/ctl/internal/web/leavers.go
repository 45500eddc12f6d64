package web

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

// leaversEvery is the pause between two checks of the console's people.
const leaversEvery = 2 * time.Second

// leavers knows which of the console's people were revoked, or taken out of the file of --logins.
// While the keepers or the file cannot be read, the last verdict stays.
type leavers struct {
	people []loginEntry
	file   string        // of --logins; empty: the one person has the console's identity
	own    *trust.Holder // the console's identity; nil without mTLS
	read   func(ctx context.Context, name string, in, out any) error
	log    hclog.Logger

	damage string // of the console's identity file, as logged last

	mu               sync.Mutex
	revoked, removed map[string]bool // by name
}

// follow checks once, and then in the background until stop is called.
func (l *leavers) follow(ctx context.Context) (stop func()) {
	l.revoked, l.removed = map[string]bool{}, map[string]bool{}
	l.check(ctx)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for wait.Sleep(ctx, leaversEvery) {
			l.check(ctx)
		}
	})
	return func() { cancel(); running.Wait() }
}

// left implements console.Config.Left.
func (l *leavers) left(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.revoked[name] || l.removed[name]
}

func (l *leavers) set(verdicts map[string]bool, name string, left bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if left && !verdicts[name] {
		l.log.Warn("a person is revoked or no longer listed, and is logged out", "name", name)
	}
	verdicts[name] = left
}

func (l *leavers) check(ctx context.Context) {
	l.checkOwn()
	l.checkFile()
	if l.own == nil || len(l.people) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*leaversEvery) // the leader waits 2 s for a silent keeper
	defer cancel()
	var roster api.TrustStatusAnswer
	err := l.read(ctx, api.TrustStatus, struct{}{}, &roster)
	for _, e := range l.people {
		switch {
		case l.file == "" && (err == nil || errors.Is(err, &api.Error{Code: api.Revoked})):
			l.set(l.revoked, e.Name, err != nil)
		case err == nil: // the pages show an error
			if revoked, known := e.revokedIn(roster); known {
				l.set(l.revoked, e.Name, revoked)
			}
		}
	}
}

// checkOwn takes the console's renewed identity.
func (l *leavers) checkOwn() {
	l.own.Reread()
	switch err := l.own.Damage(); {
	case err == nil:
		l.damage = ""
	case err.Error() != l.damage:
		l.damage = err.Error()
		l.log.Warn("the identity file cannot be used; the former identity stays", "error", err)
	}
}

func (l *leavers) checkFile() {
	if info, err := os.Stat(l.file); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return
	}
	listed, err := readLogins(l.file)
	if err != nil {
		l.log.Warn("the people of the last usable file stay", "error", err)
		return
	}
	for _, e := range l.people {
		l.set(l.removed, e.Name, !slices.ContainsFunc(listed, func(o loginEntry) bool { return o.Name == e.Name && o.Role == e.Role }))
	}
}

// revokedIn judges a person by the key of their identity file, and without one by their name.
func (e loginEntry) revokedIn(roster api.TrustStatusAnswer) (revoked, known bool) {
	bars := lists.Map(roster.Barred, func(id api.Identity) string { return id.Key })
	if _, barred := trust.NextBar(bars, api.Identity{Role: e.Role, Name: e.Name}); barred {
		return true, true
	}
	if holder, err := trust.Load(e.Identity); err == nil {
		id, _ := holder.Identity()
		if i := slices.IndexFunc(roster.Identities, func(o api.Enrolment) bool { return o.Key == id.Key }); i >= 0 {
			return !roster.Identities[i].Revoked.IsZero(), true
		}
		if holder.SignedByKeepers() && len(roster.Authorities) > 0 { // a revoked key leaves the roster with its CA
			return !slices.ContainsFunc(holder.Roster().Authorities, func(ca []byte) bool { return slices.Contains(roster.Authorities, trust.Hash(ca)) }), true
		}
	}
	for _, o := range roster.Identities {
		if o.Name == e.Name && o.Role == e.Role {
			if o.Revoked.IsZero() {
				return false, true
			}
			revoked = true
		}
	}
	return revoked, revoked
}
