package mysql

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// SetPackagePassword sets the password of debian-sys-maint@localhost, on a primary or a replica, and outside the binary log.
// With mayCreate, a missing account is created as the package does. Otherwise it is an error.
func (d DBA) SetPackagePassword(ctx context.Context, s *Server, password string, mayCreate bool) error {
	if d.User == "" {
		return errors.New("the agent changes no accounts, because it has no --dba-user")
	}
	if _, err := s.flavor(ctx); err != nil {
		return err
	}
	var flavor core.PackageFlavor = s.mariadb()
	if s.Flavor() == MySQL {
		flavor = s.mysql8()
	}
	return core.DBA(d).SetPackagePassword(ctx, s.shared(), flavor, password, mayCreate)
}
