package core

import (
	"context"
	"crypto/rand"
	"fmt"
)

// Replicates reports whether r's source and src are the same server: a lock taken at one address must show at the
// other. One server may have several names, and servers of two groups may share a server_id. An error means that an
// address does not answer.
func (s *Server) Replicates(ctx context.Context, r *Replication, src Source) (bool, error) {
	if r.Source() == src.Address() {
		return true, nil
	}
	there, err := s.DialSource(ctx, src.Host, src.Port)
	if err != nil {
		return false, err
	}
	defer there.End()
	now, err := s.DialSource(ctx, r.SourceHost, r.SourcePort)
	if err != nil {
		return false, err
	}
	defer now.End()
	name := "zero-" + rand.Text() // the lock ends with its connection
	got, err := there.Value(ctx, "take a lock", "SELECT GET_LOCK(?, 0)", name)
	if err != nil {
		return false, err
	}
	if got != "1" {
		return false, fmt.Errorf("%s does not give the lock that it is recognised by", src.Address())
	}
	holder, err := now.Value(ctx, "look for the lock", "SELECT IS_USED_LOCK(?)", name)
	return holder != "", err
}
