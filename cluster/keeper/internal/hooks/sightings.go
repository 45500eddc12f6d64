package hooks

import (
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// sightings debounce findings. They count checks instead of time, so that a pause of the keeper neither raises nor clears a finding.
// They are shared by all hooks, so the keys' hook names are empty.
type sightings map[fsm.NoticeKey]*sighting

type sighting struct {
	finding      api.Finding // as last seen; without a text if only an earlier leader saw it
	since        int64
	seen, missed int // looks
	standing     bool
}

// look counts one check of the current findings, and ignores notes. A finding is raised once looksPerSettle checks have seen it, and
// cleared when as many checks in a row have not. A finding that flaps is thus raised once, and stays raised.
func (all sightings) look(list []api.Finding, now time.Time) {
	for _, s := range all {
		s.missed++
	}
	for _, f := range list {
		if f.Severity == api.SeverityNote {
			continue
		}
		key := fsm.NoticeKey{Kind: f.Kind, Group: f.Group, Subject: f.Subject}
		if all[key] == nil {
			all[key] = &sighting{since: now.UnixNano()}
		}
		s := all[key]
		s.finding, s.seen, s.missed = f, s.seen+1, 0
		s.standing = s.standing || s.seen > looksPerSettle
	}
	for key, s := range all {
		if s.missed > looksPerSettle {
			delete(all, key)
		}
	}
}

// assume marks a finding as raised, because an earlier leader has raised it.
func (all sightings) assume(n fsm.Notice) {
	n.Key.Hook = ""
	all[n.Key] = &sighting{since: n.Since, standing: true}
}

func (all sightings) stands(key fsm.NoticeKey) bool {
	key.Hook = ""
	return all[key] != nil && all[key].standing
}
