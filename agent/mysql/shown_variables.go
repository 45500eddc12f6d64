package mysql

import (
	"context"
	"regexp"
)

// secretVariable matches variables such as report_password, wsrep_sst_auth and file_key_management_filekey.
var secretVariable = regexp.MustCompile(`(password|passwd|pwd|_auth|token|secret|secret_id|filekey|(secret|access)_key|provider_options)$`)

// ShownVariables returns the server's global variables, without the values of those that can hold a secret.
func ShownVariables(ctx context.Context, s *Server) (map[string]string, error) {
	c, err := s.shared().WorkSession(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	all, err := c.Settings(ctx, "read the global variables", "SHOW GLOBAL VARIABLES")
	for name, value := range all {
		if value != "" && value != "ON" && value != "OFF" && secretVariable.MatchString(name) {
			all[name] = "[redacted]"
		}
	}
	return all, err
}
