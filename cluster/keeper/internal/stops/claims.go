package stops

import (
	"slices"
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
)

// Claims holds the work that a keeper has admitted, until a record or a heartbeat shows it. The keeper's [feature.Agents]
// embeds it, because that interface is released and can gain no method. The zero value is ready.
type Claims struct {
	deciding sync.Mutex // held during a decision and a release, so that a decision sees a job's claim or else its record

	mu   sync.Mutex
	jobs []*Job
}

func (c *Claims) claims() *Claims { return c }

func claimsOf(agents feature.Agents) *Claims {
	if keeper, ok := agents.(interface{ claims() *Claims }); ok {
		return keeper.claims()
	}
	return new(Claims)
}

// Claimed lists the admitted work of all groups.
func Claimed(agents feature.Agents) (list []Job) {
	c := claimsOf(agents)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, j := range c.jobs {
		list = append(list, *j)
	}
	return list
}

// Decide runs one decision at a time. decide must read the state and the heartbeats itself, and must not block.
func Decide(agents feature.Agents, decide func()) {
	c := claimsOf(agents)
	c.deciding.Lock()
	defer c.deciding.Unlock()
	decide()
}

// Admit runs check as [Decide] does. If it passes, the job counts as under way until release, which is never nil.
func Admit(agents feature.Agents, job Job, check func() error) (release func(), err error) {
	c := claimsOf(agents)
	Decide(agents, func() {
		if err = check(); err == nil {
			c.add(&job)
		}
	})
	return func() { Decide(agents, func() { c.remove(&job) }) }, err
}

func (c *Claims) add(job *Job) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.jobs = append(c.jobs, job)
}

func (c *Claims) remove(job *Job) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.jobs = slices.DeleteFunc(c.jobs, func(j *Job) bool { return j == job })
}
