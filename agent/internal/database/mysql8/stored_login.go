package mysql8

import (
	"context"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

const storedLogin = `SELECT IF(plugin = 'caching_sha2_password' AND User_attributes->'$.additional_password' IS NULL, authentication_string, NULL) AS hash
FROM mysql.user WHERE CONCAT(User, '@', LOWER(Host)) = CURRENT_USER()`

// AccountsReplaced implements mysql.Accounts.Replaced.
func (s *Server) AccountsReplaced(ctx context.Context) (bool, error) {
	return core.LoginUnsaved(ctx, s.Server, storedLogin, func(hash, password string) bool {
		salted, known := strings.CutPrefix(hash, fmt.Sprintf("$A$%03X$", hashRounds/1000))
		return known && len(salted) > saltLength && hash != saltedHash(password, salted[:saltLength])
	})
}
