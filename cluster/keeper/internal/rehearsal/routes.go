package rehearsal

import (
	"cmp"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Keeper is a voter that answers the leader, or the leader itself.
type Keeper struct {
	Name, Address string
	For           time.Duration  // how long the leader has reached it without a break
	Rehearsal     *api.Rehearsal // nil: it is too old to rehearse
}

// answers holds the other keepers' latest answers, by id. A failed question removes the answer.
type answers struct {
	mu   sync.Mutex // no other lock is taken while it is held
	term time.Time  // when this keeper began to lead
	last map[string]answer
}

type answer struct {
	since  time.Time
	report *api.Rehearsal
}

func (a *answers) reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.term, a.last = time.Now(), map[string]answer{}
}

func (a *answers) heard(id string, report *api.Rehearsal) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last[id] = answer{cmp.Or(a.last[id].since, time.Now()), report}
}

func (a *answers) lost(id string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.last, id)
}

// rested reports whether a keeper's last answer had results from its rest.
func (a *answers) rested() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, last := range a.last {
		if last.report != nil && last.report.Rested {
			return true
		}
	}
	return false
}

// Keepers returns the keepers that could lead next and that the leader reaches. The others have a finding in [Runner.Findings].
func (r *Runner) Keepers() (list []Keeper) {
	members, own, self := r.Env.Members(), r.report(), r.Env.MemberID()
	if r.others.Load() == nil || len(api.Voters(members)) == 0 {
		return nil
	}
	r.answers.mu.Lock()
	defer r.answers.mu.Unlock()
	for _, m := range members {
		last, heard := r.answers.last[m.ID]
		if m.ID == self {
			last, heard = answer{r.answers.term, own}, true
		}
		if heard && m.Voter {
			list = append(list, Keeper{Name: cmp.Or(m.Name, m.Address), Address: m.Address, For: time.Since(last.since), Rehearsal: last.report})
		}
	}
	return list
}
