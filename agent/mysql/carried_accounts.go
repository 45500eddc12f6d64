package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// CarryAccounts returns SQL for a copy of a standby's source, with one statement on each line. It gives the copy this
// server's accounts of zero's users, its administrators' local accounts, and zero's procedures and plugins. It holds hashes
// of passwords. On MariaDB without strict accounts, InitSQL must follow for the agent's grants on tables.
func CarryAccounts(ctx context.Context, s *Server, users, admins []string) (string, error) {
	if _, err := s.flavor(ctx); err != nil {
		return "", err
	}
	own := core.Carried{Users: users, Admins: admins}
	if s.Flavor() == MySQL {
		return s.mysql8().CarryAccounts(ctx, own)
	}
	return s.mariadb().CarryAccounts(ctx, own)
}
