package core

import (
	"context"
	"errors"
	"fmt"
)

// PackageAccount is the administrator's account that Debian's packages create.
const PackageAccount = "'debian-sys-maint'@'localhost'"

// PackageFlavor is how a flavor gives PackageAccount a password.
type PackageFlavor interface {
	PasswordFlavor
	// PackageStatements returns the statement that creates the account, and those that set its password.
	PackageStatements(password string) (create string, alter []string)
}

// SetPackagePassword implements mysql.DBA.SetPackagePassword.
func (d DBA) SetPackagePassword(ctx context.Context, s *Server, flavor PackageFlavor, password string, mayCreate bool) error {
	const what = "restore the login of " + PackageAccount
	admin, err := d.Open(ctx, s)
	if err != nil {
		return err
	}
	defer admin.End()
	write := func(statements ...string) error {
		return s.writeUnlogged(ctx, admin.Session, flavor, what, statements)
	}
	create, alter := flavor.PackageStatements(password)
	found, err := admin.Query(ctx, what, "SELECT 1 FROM mysql.user WHERE CONCAT(QUOTE(User), '@', QUOTE(Host)) = ?", PackageAccount)
	switch {
	case err != nil:
		return err
	case len(found) > 0:
		return write(alter...)
	case !mayCreate:
		return fmt.Errorf("the server has no account %s: create it on the primary, with all privileges and any password", PackageAccount)
	}
	if err := write(create, "GRANT ALL PRIVILEGES ON *.* TO "+PackageAccount+" WITH GRANT OPTION"); err != nil {
		return errors.Join(err, write("DROP USER IF EXISTS "+PackageAccount)) // the next attempt would grant nothing
	}
	return write(alter...)
}
