package mysql

import (
	"context"
	"crypto/rand"
	"fmt"
)

// Replicates reports whether r's source and src are the same server: a lock taken at one address must show at the
// other. One server may have several names, and servers of two groups may share a server_id. An error means that an
// address does not answer.
func (s *Server) Replicates(ctx context.Context, r *Replication, src Source) (bool, error) {
	if r.Source() == src.address() {
		return true, nil
	}
	there, err := s.dialSource(ctx, src.Host, src.Port)
	if err != nil {
		return false, err
	}
	defer there.end()
	now, err := s.dialSource(ctx, r.SourceHost, r.SourcePort)
	if err != nil {
		return false, err
	}
	defer now.end()
	name := "zero-" + rand.Text() // the lock ends with its connection
	got, err := there.value(ctx, "take a lock", "SELECT GET_LOCK(?, 0)", name)
	if err != nil {
		return false, err
	}
	if got != "1" {
		return false, fmt.Errorf("%s does not give the lock that it is recognised by", src.address())
	}
	holder, err := now.value(ctx, "look for the lock", "SELECT IS_USED_LOCK(?)", name)
	return holder != "", err
}
