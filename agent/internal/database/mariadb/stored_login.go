package mariadb

import (
	"context"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

const storedLogin = `SELECT IF(JSON_VALUE(Priv, '$.plugin') = 'mysql_native_password' AND IFNULL(JSON_LENGTH(Priv, '$.auth_or'), 1) = 1,
JSON_VALUE(Priv, '$.authentication_string'), NULL) AS hash FROM mysql.global_priv WHERE CONCAT(User, '@', LOWER(Host)) = CURRENT_USER()`

// AccountsReplaced implements mysql.Accounts.Replaced.
func (s *Server) AccountsReplaced(ctx context.Context) (bool, error) {
	return core.LoginUnsaved(ctx, s.Server, storedLogin, func(hash, password string) bool {
		return strings.HasPrefix(hash, "*") && !strings.EqualFold(hash, nativeHash(password))
	})
}
