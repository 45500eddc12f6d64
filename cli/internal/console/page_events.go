package console

import (
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/transport/api"
)

// How many events the page lists: by default, and at most.
const (
	lastEvents = 100
	maxEvents  = 1000
)

// Events is the page of the event log.
type Events struct {
	Started bool        `json:"started" doc:"false: the keepers record nothing yet"`
	Events  []api.Event `json:"events"`
	Full    bool        `json:"full" doc:"there may be older events"`
}

func loadEvents(r *request) (*Events, error) {
	ask := api.EventListRequest{Last: lastEvents, By: r.query.Get("by"), Subject: r.query.Get("subject")}
	if kind := r.query.Get("kind"); kind != "" {
		ask.Kinds = []string{kind}
	}
	if last := r.query.Get("last"); last != "" {
		var err error
		if ask.Last, err = strconv.Atoi(last); err != nil || ask.Last < 1 || ask.Last > maxEvents {
			return nil, api.Errorf(api.BadRequest, "last is a number from 1 to %d", maxEvents)
		}
	}
	return r.newestEvents(ask)
}

func (r *request) newestEvents(ask api.EventListRequest) (*Events, error) {
	want := ask.Last
	p := &Events{Events: []api.Event{}}
	for { // the keepers may cut an answer, and its newest events come last
		list, err := read[api.EventListAnswer](r, api.EventList, ask, r.switching())
		if err != nil {
			return nil, err
		}
		p.Started, p.Events = list.Started, append(p.Events, list.Events...)
		ask.After = list.Cursor
		ask.Last = 0
		if !list.More || len(list.Events) == 0 || len(p.Events) >= 2*want {
			break
		}
	}
	slices.Reverse(p.Events)
	p.Events, p.Full = p.Events[:min(len(p.Events), want)], len(p.Events) >= want
	return p, nil
}
