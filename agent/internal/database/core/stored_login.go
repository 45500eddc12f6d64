package core

import "context"

// LoginUnsaved reports whether the agent logs in only because the server has not read its grant tables since they were
// replaced, as by a dump of the database mysql. query selects the stored hash of the current account, or NULL if that hash
// is not the only way in. contradicts reports whether a hash surely belongs to another password.
func LoginUnsaved(ctx context.Context, s *Server, query string, contradicts func(hash, password string) bool) (unsaved bool, err error) {
	password, err := s.Cfg.Password()
	if err != nil {
		return false, err
	}
	read := func(c *Session) (Access, error) {
		rows, err := c.Query(ctx, "read the agent's account", query)
		unsaved = len(rows) == 0 || contradicts(rows[0]["hash"], password)
		return Access{}, err
	}
	// ALTER USER or DROP USER may run between a login and its query. The second login then fails.
	for range 2 {
		_, err = s.TryLocal(ctx, s.Cfg.User, func() (string, error) { return password, nil }, read)
		if err != nil || !unsaved {
			return false, err
		}
	}
	return true, nil
}
