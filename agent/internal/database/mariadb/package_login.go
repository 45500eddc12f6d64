package mariadb

import "github.com/zerokeeper/zero/agent/internal/database/core"

// PackageStatements implements core.PackageFlavor. The account is never without a password or a plugin.
func (s *Server) PackageStatements(password string) (create string, alter []string) {
	change := core.PasswordChange{Account: core.PackageAccount, Next: password, Only: true}
	return "CREATE USER " + core.PackageAccount + " IDENTIFIED VIA unix_socket", s.PasswordStatements(change, nil)
}
