package console

import (
	"errors"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// maxTasks is how many ended clones and backups the page lists. It reads maxRead tasks to find the running ones.
const (
	maxTasks = 25
	maxRead  = 500
)

// ErrNoStorage is the answer of a Storage for a host group whose repository it does not know.
var ErrNoStorage = errors.New("there is no backup policy: `zeroctl backup enable` makes one")

// Backups is the page of backups and clones.
type Backups struct {
	Storage bool           `json:"storage" doc:"the console knows a backup repository, or still looks for one"`
	Groups  []GroupBackups `json:"groups"`
	Running List[api.Task] `json:"running"`
	Ended   List[api.Task] `json:"ended" doc:"newest first"`
}

// GroupBackups is what a host group can be restored to.
type GroupBackups struct {
	Name         string    `json:"name"`
	ArchiveAgeMS *int64    `json:"archiveAgeMs,omitempty" doc:"by its agents, every older transaction is archived"`
	Read         time.Time `json:"read,omitzero" doc:"when the console read the storage; absent until it has"`
	Error        string    `json:"error,omitempty" doc:"why that reading failed"`
	NoPolicy     bool      `json:"noPolicy,omitempty" doc:"neither a backup policy nor a flag names its repository"`
	Archive      *Archive  `json:"archive,omitempty"`
	Ranges       []Range   `json:"ranges" doc:"what a restore to a time can reach by the manifests, oldest first"`
}

// Range is a period.
type Range struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

func loadBackups(r *request) (*Backups, error) {
	name := r.query.Get("group")
	if name != "" {
		if _, err := r.group(name); err != nil {
			return nil, err
		}
	}
	r.archives.demand.show()
	p := &Backups{Storage: r.cfg.Storage != nil, Groups: []GroupBackups{}}
	for _, g := range keep(r.view.Groups, func(g api.Group) bool { return name == "" || g.Name == name }) {
		row := GroupBackups{Name: g.Name, Ranges: []Range{}}
		if r.Live {
			row.ArchiveAgeMS = g.ArchiveAgeMS
		}
		if s, ok := r.archives.of(g.Name); errors.Is(s.err, ErrNoStorage) {
			row.NoPolicy = true
		} else if ok {
			row.Read, row.Error = s.at, explain(s.err)
			if s.err == nil {
				row.Archive, row.Ranges = &s.archive, rangesOf(s.archive.Backups)
			}
		}
		p.Groups = append(p.Groups, row)
	}
	p.Storage = p.Storage && (len(p.Groups) == 0 || slices.ContainsFunc(p.Groups, func(g GroupBackups) bool { return !g.NoPolicy }))
	list, err := read[api.TaskListAnswer](r, api.TaskList, api.TaskListRequest{HostGroup: name, Page: api.Page{Limit: maxRead}})
	p.Running = listOf(keep(list.Tasks, func(t api.Task) bool { return t.State == api.TaskRunning }), maxRead, false, err)
	p.Ended = listOf(keep(list.Tasks, func(t api.Task) bool { return t.State != api.TaskRunning }), maxTasks, list.Next != "", err)
	return p, nil
}

// rangesOf joins the periods of backups that overlap.
func rangesOf(backups []Backup) []Range {
	usable := keep(backups, func(b Backup) bool { return !b.To.IsZero() && !b.Lost })
	slices.SortStableFunc(usable, func(a, b Backup) int { return a.From.Compare(b.From) })
	ranges := []Range{}
	for _, b := range usable {
		switch last := len(ranges) - 1; {
		case last < 0 || b.From.After(ranges[last].To):
			ranges = append(ranges, Range{b.From, b.To})
		case b.To.After(ranges[last].To):
			ranges[last].To = b.To
		}
	}
	return ranges
}

// Start is where the group's bar begins. The bar ends when the storage was read.
func (g GroupBackups) Start() time.Time { return g.Ranges[0].From }

// Reached is the latest time that a restore reaches.
func (g GroupBackups) Reached() time.Time { return g.Ranges[len(g.Ranges)-1].To }

// Share is the part of the bar between two times.
func (g GroupBackups) Share(from, to time.Time) float64 {
	return to.Sub(from).Seconds() / max(g.Read.Sub(g.Start()), g.Reached().Sub(g.Start()), time.Second).Seconds()
}
