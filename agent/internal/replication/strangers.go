package replication

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

// maxSessions bounds the sessions of each kind that one heartbeat names.
const maxSessions = 64

// SessionDatabase is a database that lists its replication sessions.
type SessionDatabase interface {
	Readers(ctx context.Context) (mysql.Readers, error)
}

// Strangers compares the sessions that acknowledge a primary's commits with the record (R28). The zero value is ready.
type Strangers struct {
	mu       sync.Mutex
	latest   *api.Acknowledgers // nil: unknown
	untold   *api.Acknowledgers // a sighting that no keeper has confirmed; it outlasts the stranger's session
	sighting bool               // latest shows a stranger
	cleared  bool               // the last reading that gave an answer showed none
	lingers  time.Time          // since when only sessions that may have ended look like strangers; zero: none does
}

// Look reads the sessions, and reports whether a stranger has appeared. A stranger must show in two readings in a row,
// because a replica that reconnects during one reading can seem to be one.
func (s *Strangers) Look(ctx context.Context, read func(context.Context) (mysql.Readers, error), grant api.Grant) (appeared bool, err error) {
	var found *api.Acknowledgers
	for range 2 {
		var readers mysql.Readers
		if readers, err = read(ctx); err != nil {
			found = nil
			break
		}
		if found = compare(readers, grant); !sighted(found) {
			break
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sighting || !mayHaveEnded(found, grant) {
		s.lingers = time.Time{}
	} else if s.lingers = cmp.Or(s.lingers, time.Now()); time.Since(s.lingers) < dumpLingers {
		found = nil
	}
	if found != nil {
		s.cleared = !sighted(found)
	}
	appeared = sighted(found) && !s.sighting
	if s.latest, s.sighting = found, sighted(found); s.sighting {
		s.untold = found
	}
	return appeared, err
}

// Suspected reports whether a stranger acknowledges, did so unknown to the keepers, or was never looked for.
func (s *Strangers) Suspected() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.cleared || s.untold != nil
}

// Report returns what the next heartbeat says, or nil.
func (s *Strangers) Report() *api.Acknowledgers {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.untold != nil {
		return s.untold
	}
	return s.latest
}

// Told notes that a keeper has answered the heartbeat with that report.
func (s *Strangers) Told(report *api.Acknowledgers) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.untold == report {
		s.untold = nil
	}
}

// Forget drops all findings, because the server is not the primary.
func (s *Strangers) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest, s.untold, s.sighting, s.lingers = nil, nil, false, time.Time{}
	s.cleared = false
}

func sighted(a *api.Acknowledgers) bool { return a != nil && a.Surplus > 0 && len(a.Unrecorded) > 0 }

// dumpLingers is how long MySQL may count a replica that has gone. The dump thread notices at its next heartbeat, and then
// waits up to a second for the thread that reads acknowledgements.
const dumpLingers = 2 * time.Second

// mayHaveEnded reports whether each stranger of a MySQL primary could be a member that has just disconnected. Such a session
// has a member's server_id, or none if a refused reconnect has removed the registration.
func mayHaveEnded(found *api.Acknowledgers, grant api.Grant) bool {
	return grant.Flavor == api.FlavorMySQL && sighted(found) && !slices.ContainsFunc(found.Unrecorded, func(d api.Datasource) bool {
		return d.ServerID != "" && !slices.ContainsFunc(grant.Members, func(m api.Datasource) bool { return m.ServerID == d.ServerID })
	})
}

// compare counts the acknowledging sessions that the recorded replicas do not explain. readers has only their total, so
// every session of a recorded replica counts as acknowledging, even a stale one.
func compare(readers mysql.Readers, grant api.Grant) *api.Acknowledgers {
	found := &api.Acknowledgers{Surplus: readers.Acknowledging, Position: readers.Position}
	for _, r := range readers.Sessions {
		recorded := r.ServerID != "" && slices.ContainsFunc(grant.Members, func(m api.Datasource) bool {
			return m.ServerID == r.ServerID && slices.Contains(grant.ReplicaSet, m.Address)
		})
		switch {
		case recorded:
			found.Surplus--
			if len(found.Recorded) < maxSessions {
				found.Recorded = append(found.Recorded, r.ServerID)
			}
		case len(found.Unrecorded) < maxSessions:
			found.Unrecorded = append(found.Unrecorded, api.Datasource{Address: r.Host, ServerID: r.ServerID})
		}
	}
	return found
}

// Watch checks once per heartbeat who acknowledges a primary's commits, until ctx ends.
func (s *Strangers) Watch(ctx context.Context, env Env, db SessionDatabase) {
	for wait.Sleep(ctx, env.Keepers.Interval()) {
		s.check(ctx, env, db)
	}
}

func (s *Strangers) check(ctx context.Context, env Env, db SessionDatabase) {
	grants, now := env.Keepers.Grants(), env.Server.Status()
	switch {
	case len(grants) == 0 || len(grants[0].Members) == 0:
		return // the record is unknown
	case grants[0].Primary.Address != env.Address || len(grants[0].Members) == 1:
		s.Forget()
		env.Alarms.SetWarning(finding.StrangersUnchecked, "")
		return
	case !now.State.Reachable || !now.Memory.Admits(now.State):
		return
	}
	appeared, err := s.Look(ctx, db.Readers, grants[0])
	switch {
	case appeared:
		env.Keepers.Hurry()
	case mysql.Answered(err):
		env.Alarms.SetWarning(finding.StrangersUnchecked, "cannot check which replicas acknowledge writes: "+err.Error()+
			"; grant the agent's account what `zeroagent init --print-sql` prints")
	case err != nil: // a server that does not answer has its own alarm
		env.Log.Debug("which replicas acknowledge writes is not known", "error", err)
	}
	if err == nil {
		env.Alarms.SetWarning(finding.StrangersUnchecked, "")
	}
}
