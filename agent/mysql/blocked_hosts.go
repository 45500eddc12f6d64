package mysql

import (
	"context"
	"fmt"
)

// maxConnectErrors is the largest value of max_connect_errors.
const maxConnectErrors = "4294967295"

// UnblockHosts raises max_connect_errors, which admits blocked hosts at once. A slow server counts the logins that a
// proxy abandons, and then blocks the proxy's host (error 1129). A server with skip_name_resolve counts nothing and is
// left alone. raised reports that the limit was lower.
func (s *Server) UnblockHosts(ctx context.Context) (raised bool, err error) {
	c, err := s.workSession(ctx)
	if err != nil {
		return false, fmt.Errorf("unblock hosts: %w", err)
	}
	defer c.close()
	low, err := c.value(ctx, "read max_connect_errors", "SELECT NOT @@global.skip_name_resolve AND @@global.max_connect_errors < "+maxConnectErrors)
	if err != nil || low != "1" {
		return false, err
	}
	return true, c.exec(ctx, "raise max_connect_errors", "SET GLOBAL max_connect_errors="+maxConnectErrors)
}
