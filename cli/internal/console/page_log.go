package console

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
)

// errorLogPage is the page of a server's error log and crashes.
type errorLogPage struct {
	api.ErrorLogAnswer
	Address string
}

// loadErrorLog asks with the person's identity and past the cache, because a viewer must not see the answer.
func loadErrorLog(r *request) (*errorLogPage, error) {
	g, at, err := r.server()
	if err != nil {
		return nil, err
	}
	p := &errorLogPage{Address: g.Datasources[at].Address}
	if !r.operator() {
		return p, nil
	}
	if err := r.needLeader(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.ctx, pageTimeout)
	defer cancel()
	return p, r.session.Write(ctx, api.ServerErrorLog, api.AgentRef{Address: p.Address}, &p.ErrorLogAnswer)
}
