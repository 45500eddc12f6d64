package sections

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Plain serves op 0: update and query. Op-0 clients follow no redirects, so a follower forwards their
// requests to the leader.
type Plain struct{ env *feature.Env }

// NewPlain returns the op-0 side of the feature.
func NewPlain(env *feature.Env) Plain { return Plain{env} }

// Messages of op-0 answers with code 1, in addition to "not existed".
var (
	errNoLeader = errors.New("no leader")
	errUnknown  = errors.New("outcome unknown")
)

// updateError translates a failed update's error for an op-0 client.
func updateError(err error) error {
	switch {
	case err == nil:
		return nil
	case undone(err):
		return errNoLeader
	case errors.Is(err, api.ErrOutcomeUnknown), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return errUnknown
	}
	return err
}

// queryError translates a failed query's error. A query changes nothing, so its outcome is never unknown.
func queryError(err error) error {
	if updateError(err) == errUnknown || errors.Is(err, api.ErrDeadline) {
		return errNoLeader
	}
	return updateError(err)
}

// undone reports whether the request reached no leader.
func undone(err error) bool {
	return errors.Is(err, api.ErrNoLeader) || errors.Is(err, api.ErrNotLeader) || errors.Is(err, api.ErrNotReady) || errors.Is(err, wire.ErrNotSent)
}

// Update stores data under the two keys.
func (s Plain) Update(ctx context.Context, id, section, data []byte) error {
	_, err := feature.Refused(s.env.Store.Propose(ctx, fsm.Header{}, &fsm.PutSection{ID: string(id), Section: string(section), Data: data}))
	if leader, ok := s.elsewhere(err); ok {
		body := wire.UpdateRequest{ID: id, Section: section, Data: data}
		_, err = s.env.CallAt(ctx, leader, api.SectionForward, wire.Meta{{Key: api.MetaCommand, Value: "update"}}, body.Append(nil))
	}
	return updateError(err)
}

// Query reads what is stored under the two keys; timestamp is in unix seconds.
func (s Plain) Query(ctx context.Context, id, section []byte) (timestamp int64, data []byte, found bool, err error) {
	state, err := s.env.Store.Linearizable(ctx)
	if err == nil {
		if row := state.Section(string(id), string(section)); row != nil {
			return row.Timestamp, row.Data, true, nil
		}
		return 0, nil, false, nil
	}
	leader, ok := s.elsewhere(err)
	if !ok {
		return 0, nil, false, queryError(err)
	}
	body := wire.QueryRequest{ID: id, Section: section}
	resp, err := s.env.CallAt(ctx, leader, api.SectionForward, wire.Meta{{Key: api.MetaCommand, Value: "query"}}, body.Append(nil))
	switch {
	case errors.Is(err, api.ErrKeyMissing):
		return 0, nil, false, nil
	case err != nil:
		return 0, nil, false, queryError(err)
	}
	answer, err := wire.DecodeQueryResponse(resp.Data)
	return answer.Timestamp, answer.Data, err == nil, err
}

// elsewhere returns the leader's address if err says that another keeper leads.
func (s Plain) elsewhere(err error) (string, bool) {
	if !errors.Is(err, api.ErrNotLeader) {
		return "", false
	}
	hint := s.env.Leader()
	return hint.Address, hint.Address != ""
}

// forward serves a request that a follower forwarded. A second follower answers NotLeader.
func (f *Feature) forward(ctx context.Context, req *wire.Request) (*wire.Response, error) {
	switch command := req.Meta.Get(api.MetaCommand); command {
	case "update":
		u, err := wire.DecodeUpdateRequest(req.Body)
		if err != nil {
			return nil, api.Errorf(api.BadRequest, "%s: %v", req.Name, err)
		}
		_, err = feature.Refused(f.env.Store.Propose(ctx, fsm.Header{}, &fsm.PutSection{ID: string(u.ID), Section: string(u.Section), Data: u.Data}))
		return nil, err
	case "query":
		q, err := wire.DecodeQueryRequest(req.Body)
		if err != nil {
			return nil, api.Errorf(api.BadRequest, "%s: %v", req.Name, err)
		}
		state, err := f.env.Store.Linearizable(ctx)
		if err != nil {
			return nil, err
		}
		row := state.Section(string(q.ID), string(q.Section))
		if row == nil {
			return nil, api.Errorf(api.KeyMissing, "not existed")
		}
		answer := wire.QueryResponse{Timestamp: row.Timestamp, Data: row.Data}
		return &wire.Response{Data: answer.Append(nil)}, nil
	default:
		return nil, api.Errorf(api.BadRequest, "%s: no command %q", req.Name, command)
	}
}

// UpdateAll is Update for each.
func (s Plain) UpdateAll(ctx context.Context, updates []wire.UpdateRequest, answer func(int, error)) {
	puts := make([]fsm.PutSection, len(updates))
	for i, u := range updates {
		puts[i] = fsm.PutSection{ID: string(u.ID), Section: string(u.Section), Data: u.Data}
	}
	var others []int // for another keeper
	s.env.Store.ProposeAll(ctx, puts, func(i int, result fsm.Result, err error) {
		if _, err = feature.Refused(result, err); errors.Is(err, api.ErrNotLeader) {
			others = append(others, i)
			return
		}
		answer(i, updateError(err))
	})
	together(others, func(i int) error { return s.Update(ctx, updates[i].ID, updates[i].Section, updates[i].Data) }, answer)
}

// QueryAll is Query for each, with one proof of leadership for all.
func (s Plain) QueryAll(ctx context.Context, queries []wire.QueryRequest, answer func(int, transport.Found)) {
	state, err := s.env.Store.Linearizable(ctx)
	var others []int
	for i, q := range queries {
		if err != nil {
			others = append(others, i)
			continue
		}
		var f transport.Found
		if row := state.Section(string(q.ID), string(q.Section)); row != nil {
			f = transport.Found{Timestamp: row.Timestamp, Data: row.Data, OK: true}
		}
		answer(i, f)
	}
	together(others, func(i int) (f transport.Found) {
		f.Timestamp, f.Data, f.OK, f.Err = s.Query(ctx, queries[i].ID, queries[i].Section)
		return f
	}, answer)
}

// together runs do concurrently for all numbers, and calls answer in order.
func together[T any](numbers []int, do func(i int) T, answer func(int, T)) {
	done := make([]chan T, len(numbers))
	for at, i := range numbers {
		done[at] = make(chan T, 1)
		go func() { done[at] <- do(i) }()
	}
	for at, i := range numbers {
		answer(i, <-done[at])
	}
}
