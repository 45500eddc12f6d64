package hooks

import (
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// sightings debounce findings. They count looks, not time, so that a paused keeper settles nothing. The keys name no hook.
type sightings map[fsm.NoticeKey]*sighting

type sighting struct {
	finding      api.Finding // as last seen; without a text if only an earlier leader saw it
	since        int64
	seen, missed int // looks
	standing     bool
}

// look takes the current findings, without the notes. A finding stands once it was seen in looksPerSettle looks, and ends
// when as many looks in a row have missed it. A finding that flaps thus stands, and stays.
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

// assume lets a finding stand that an earlier leader has raised.
func (all sightings) assume(n fsm.Notice) {
	n.Key.Hook = ""
	all[n.Key] = &sighting{since: n.Since, standing: true}
}

func (all sightings) stands(key fsm.NoticeKey) bool {
	key.Hook = ""
	return all[key] != nil && all[key].standing
}
