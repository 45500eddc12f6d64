package health

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
)

// CheckIdentity refuses a datasource that is not this server (R24). It queries the server if the identity is unknown.
func (s *Server) CheckIdentity(ctx context.Context, d api.Datasource) error {
	if d.Address != s.db.Address() {
		return api.Errorf(api.IdentityMismatch, "this is the agent of %s, not of %s", s.db.Address(), d.Address)
	}
	now := s.Status()
	identity := now.Identity
	if now.Dead {
		identity = now.ServerID() // a dead server cannot be queried
	}
	if identity == "" {
		state, err := s.Probe(ctx)
		if err != nil {
			return err
		}
		identity = state.Identity
	}
	if d.ServerID != "" && d.ServerID != identity {
		return api.Errorf(api.IdentityMismatch, "the server at %s is %s, not %s", d.Address, identity, d.ServerID)
	}
	return nil
}
