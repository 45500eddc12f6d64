package rehearsal

import (
	"cmp"

	"github.com/zerokeeper/zero/transport/api"
)

// Disks returns the keepers' volumes, by the keeper's name. Only the leader knows those of the others.
func (r *Runner) Disks() map[string]api.Disks {
	all := map[string]api.Disks{}
	if r.OwnDisks != nil {
		all[r.Env.Name()] = *r.OwnDisks()
	}
	if r.others.Load() == nil {
		return all
	}
	members := r.Env.Members()
	r.answers.mu.Lock()
	defer r.answers.mu.Unlock()
	for _, m := range members {
		if report := r.answers.last[m.ID].report; report != nil && report.Disks != nil {
			all[cmp.Or(m.Name, m.Address)] = *report.Disks
		}
	}
	return all
}
