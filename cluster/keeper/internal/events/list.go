package events

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// pageBytes bounds the JSON of one answer, which must fit into a frame.
const pageBytes = 400 << 10

// position is the place after an event. Its text is a cursor.
type position struct{ epoch, number uint64 }

func after(e *fsm.Event) position { return position{e.Epoch, e.Number} }

func (p position) String() string { return fmt.Sprintf("%d-%d", p.epoch, p.number) }

func parseCursor(cursor string) (position, error) {
	if cursor == "" {
		return position{}, nil
	}
	first, second, _ := strings.Cut(cursor, "-")
	epoch, err := strconv.ParseUint(first, 10, 64)
	number, err2 := strconv.ParseUint(second, 10, 64)
	if err != nil || err2 != nil {
		return position{}, api.Errorf(api.BadRequest, "cursor %.40q: want two numbers as an event shows them, such as 0-17", cursor)
	}
	return position{epoch, number}, nil
}

func (l *Log) list(ctx context.Context, c *rpc.Request[api.EventListRequest]) (api.EventListAnswer, error) {
	state, err := feature.Read(ctx, l.env, c)
	if err != nil {
		return api.EventListAnswer{}, err
	}
	return page(state, c.Body, c.Raw.Meta.Get(api.MetaConsistency) == "stale")
}

// page answers a request from a state. A stale state may be behind the request's cursor.
func page(state *fsm.State, r api.EventListRequest, stale bool) (api.EventListAnswer, error) {
	answer := api.EventListAnswer{Started: state.FeatureLevel() >= fsm.EventLevel, Events: []api.Event{}}
	limit, err := feature.Limit(api.Page{Limit: r.Limit})
	if err != nil {
		return answer, err
	}
	at, err := parseCursor(r.After)
	if err != nil {
		return answer, err
	}
	for _, kind := range r.Kinds {
		if !slices.Contains(kinds, kind) {
			return answer, api.Errorf(api.BadRequest, "no events of kind %.32q: want one of %s", kind, strings.Join(kinds, ", "))
		}
	}
	events, dropped := state.EventsAfter(at.epoch, at.number)
	if len(events) == 0 && at.number > 0 && !stale {
		if own, _ := state.EventsAfter(at.epoch, at.number-1); len(own) == 0 {
			return answer, api.Errorf(api.KeyMissing, "cursor %s is beyond the end of the event log: it belongs to other keepers, so start without it", at)
		}
	}
	f := filterOf(state, r)
	if start, ok := rangeStart(events, f); ok {
		at = start
		events, dropped = state.EventsAfter(at.epoch, at.number)
	}
	answer.Dropped = slices.DeleteFunc(dropped, func(kind string) bool { return len(r.Kinds) > 0 && !slices.Contains(r.Kinds, kind) })
	size := 0
	for _, e := range events {
		if matches(e, f) {
			if size += jsonBound(e); len(answer.Events) == limit || size > pageBytes {
				answer.More = true
				break
			}
			answer.Events = append(answer.Events, shown(e))
		}
		at = after(e)
	}
	answer.Cursor = at.String()
	return answer, nil
}

// filter picks the events of a request.
type filter struct {
	api.EventListRequest
	server string // the address of the server that Subject names, because events store addresses
}

func filterOf(state *fsm.State, r api.EventListRequest) filter {
	if r.Subject != "" {
		for address, name := range display.Servers(state) {
			if name == r.Subject {
				return filter{r, address}
			}
		}
	}
	return filter{r, ""}
}

// rangeStart returns where the request's Last or Since lets the list begin, if that is within the events.
func rangeStart(events []*fsm.Event, r filter) (position, bool) {
	found := 0
	for _, e := range slices.Backward(events) {
		if !matches(e, r) {
			continue
		}
		if found++; found == r.Last {
			return position{e.Epoch, e.Number - 1}, true
		}
	}
	older := slices.IndexFunc(events, func(e *fsm.Event) bool { return !time.Unix(0, e.Time).Before(r.Since) })
	if older < 0 {
		older = len(events)
	}
	if older == 0 {
		return position{}, false
	}
	return after(events[older-1]), true
}

func matches(e *fsm.Event, r filter) bool {
	c := &e.Cause
	if time.Unix(0, e.Time).Before(r.Since) {
		return false
	}
	kindFits := len(r.Kinds) == 0 || slices.Contains(r.Kinds, kindOf(e))
	authorFits := r.By == "" || r.By == c.Role || r.By == c.Name
	requestFits := r.Request == "" || strings.EqualFold(r.Request, c.Request)
	outcomeFits := r.Outcome == "" || r.Outcome == e.Outcome
	subjectFits := strings.Contains(c.Subject, r.Subject) || r.server != "" && strings.Contains(c.Subject, r.server)
	return kindFits && authorFits && requestFits && outcomeFits && subjectFits
}

// jsonBound is the most bytes that an event takes in JSON, which writes a control character as six.
func jsonBound(e *fsm.Event) int {
	c := &e.Cause
	return 300 + 6*(len(c.Role)+len(c.Name)+len(c.From)+len(c.Request)+len(c.Subject)+len(c.Detail)+len(e.Outcome))
}

func shown(e *fsm.Event) api.Event {
	c := &e.Cause
	return api.Event{
		Cursor: after(e).String(), Time: time.Unix(0, e.Time).UTC(), Kind: kindOf(e), Role: c.Role, Name: c.Name, Proved: c.Proved, From: c.From,
		Request: c.Request, Subject: c.Subject, Outcome: e.Outcome, Code: api.Code(e.Code), Detail: c.Detail, Count: max(e.Count, 1),
	}
}

// stored converts an event from its form in the API to its form in the state machine.
func stored(e api.Event) fsm.Event {
	return fsm.Event{
		Cause: fsm.Cause{Kind: e.Kind, Role: e.Role, Name: e.Name, Proved: e.Proved, From: e.From, Request: e.Request, Subject: e.Subject, Detail: e.Detail},
		Time:  e.Time.UnixNano(), Outcome: e.Outcome, Code: uint16(e.Code), Count: e.Count,
	}
}
