package tasks

import (
	"cmp"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
)

// maxReportText bounds a report's texts, in bytes, so that heartbeats stay small.
const maxReportText = 1024

// Reports holds the newest api.ReportedOutcomes reports of each kind of task. The zero value is empty.
type Reports struct {
	mu   sync.Mutex
	list []api.TaskReport // oldest first
}

// Add replaces the earlier report on the same task. Saved stays, because a clone's server forgets its errant transactions before the end.
func (rs *Reports) Add(r api.TaskReport) {
	r.Error, r.Lacks = clip.Valid(r.Error, maxReportText), clip.Valid(r.Lacks, maxReportText)
	rs.mu.Lock()
	defer rs.mu.Unlock()
	var kept []api.TaskReport // a new slice, because a heartbeat in flight reads the old slice
	room := api.ReportedOutcomes - 1
	for _, old := range slices.Backward(rs.list) {
		if old.Kind == r.Kind {
			if old.ID == r.ID {
				r.Saved = cmp.Or(r.Saved, old.Saved)
			}
			if old.ID == r.ID || old.State == api.TaskRunning || room == 0 { // one task of a kind runs at a time
				continue
			}
			room--
		}
		kept = append(kept, old)
	}
	slices.Reverse(kept)
	rs.list = append(kept, r)
}

// Has reports whether a task is running, or among the last that ended.
func (rs *Reports) Has(kind, id string) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return slices.ContainsFunc(rs.list, func(r api.TaskReport) bool { return r.Kind == kind && r.ID == id })
}

// Hold returns the reports, and blocks Add until release is called. A heartbeat reads the server's state meanwhile, so it
// never shows the end of a task beside the state from before that end.
func (rs *Reports) Hold() (_ []api.TaskReport, release func()) {
	rs.mu.Lock()
	return rs.list, rs.mu.Unlock
}
