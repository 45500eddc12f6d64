package mysql8

import "github.com/zerokeeper/zero/agent/internal/database/core"

// PackageStatements implements core.PackageFlavor. They have a hash, because validate_password may refuse the package's password.
func (*Server) PackageStatements(password string) (create string, alter []string) {
	login := core.PackageAccount + " IDENTIFIED WITH " + sha2Plugin + " AS '" + passwordHash(password) + "'"
	return "CREATE USER " + login, []string{"ALTER USER " + login}
}
