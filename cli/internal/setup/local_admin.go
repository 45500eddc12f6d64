package setup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
)

// LocalAdmin returns the login to the server of this host or container. Of the options it reads the socket and the administrator.
func LocalAdmin(ctx context.Context, o Options) (dbserver.Admin, error) {
	r, err := readRecord()
	if err != nil {
		return dbserver.Admin{}, fmt.Errorf("%w: run the command as root", err)
	}
	if r == nil {
		supervised := filepath.Join(cmp.Or(os.Getenv("MYSQL_HOME"), dataRoot+"/client"), "my.cnf")
		if o.Socket+o.AdminUser+o.AdminPassword == "" && exists(supervised) {
			return dbserver.ClientLogin(supervised)
		}
		r = &record{Options: Options{AdminUser: "root"}}
	}
	r.takeLogin(o)
	r.Socket = cmp.Or(o.Socket, r.Socket)
	if r.Socket == "" {
		return dbserver.Admin{}, refuse("zero has installed no server here: run the command on the primary's host or in its container, or give --socket")
	}
	return r.admin(ctx)
}
