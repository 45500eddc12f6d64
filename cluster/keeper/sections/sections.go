package sections

import (
	"bufio"
	"context"
	"strconv"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// Feature serves the section requests and expires sections.
type Feature struct{ env *feature.Env }

// New returns the feature.
func New(env *feature.Env) *Feature { return &Feature{env} }

// Handlers implements [feature.Feature].
func (f *Feature) Handlers() wire.Handlers {
	return wire.Handlers{
		api.SectionGet:     rpc.Handle(f.get, []string{"id", "section"}),
		api.SectionPut:     rpc.Handle(f.put, []string{"id", "section"}),
		api.SectionList:    rpc.Handle(f.list, nil),
		api.SectionUpdate:  rpc.Handle(f.update, []string{"changes"}),
		api.SectionForward: f.forward,
	}
}

func (f *Feature) put(ctx context.Context, c *rpc.Request[api.SectionRequest]) (api.SectionPutAnswer, error) {
	if err := access.Section(c.Caller.Identity, c.Body.ID); err != nil {
		return api.SectionPutAnswer{}, err
	}
	put := &fsm.PutSection{ID: string(c.Body.ID), Section: string(c.Body.Section), Data: c.Body.Data}
	if c.Body.Version != nil {
		put.Compare, put.Version = true, *c.Body.Version
	}
	result, err := f.env.Propose(ctx, c.Raw, put)
	if err != nil {
		return api.SectionPutAnswer{}, err
	}
	version, err := strconv.ParseUint(string(result.Data), 10, 64)
	if err != nil {
		return api.SectionPutAnswer{}, api.Errorf(api.Common, "the section is stored, but its version is %q: %v", result.Data, err)
	}
	return api.SectionPutAnswer{Version: version, Index: result.Index}, nil
}

// get answers with an [api.SectionAnswer], and streams a large one.
func (f *Feature) get(ctx context.Context, c *rpc.Request[api.SectionRequest]) (any, error) {
	if err := access.Section(c.Caller.Identity, c.Body.ID); err != nil {
		return nil, err
	}
	state, err := feature.Read(ctx, f.env, c)
	if err != nil {
		return nil, err
	}
	s := state.Section(string(c.Body.ID), string(c.Body.Section))
	if s == nil {
		return nil, api.Errorf(api.KeyMissing, "no section %.64q of id %.64q", c.Body.Section, c.Body.ID)
	}
	answer := api.SectionAnswer{Timestamp: s.Timestamp, Index: s.Index, Version: s.Version, TTL: s.TTL}
	if len(s.Data) < largeData {
		answer.Data = s.Data
		return answer, nil
	}
	about := struct {
		api.SectionAnswer
		Data *int `json:"data,omitempty"` // hides the embedded field
	}{SectionAnswer: answer}
	return inPieces(ctx, func(out *bufio.Writer) error { return writeSection(out, about, s.Data) }), nil
}
