package core

import (
	"context"
	"fmt"
)

// MaxConnectErrors is the largest value of max_connect_errors.
const MaxConnectErrors = "4294967295"

// UnblockHosts raises max_connect_errors, which admits blocked hosts at once. A slow server counts the logins that a
// proxy abandons, and then blocks the proxy's host (error 1129). A server with skip_name_resolve counts nothing and is
// left alone. raised reports that the limit was lower.
func (s *Server) UnblockHosts(ctx context.Context) (raised bool, err error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return false, fmt.Errorf("unblock hosts: %w", err)
	}
	defer c.Close()
	low, err := c.Value(ctx, "read max_connect_errors", "SELECT NOT @@global.skip_name_resolve AND @@global.max_connect_errors < "+MaxConnectErrors)
	if err != nil || low != "1" {
		return false, err
	}
	return true, c.Exec(ctx, "raise max_connect_errors", "SET GLOBAL max_connect_errors="+MaxConnectErrors)
}
