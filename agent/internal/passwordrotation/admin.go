package passwordrotation

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// FindAdmin returns the first login that the server accepts: the agent's own, the stored one, or an offered one, which it
// then stores. A clone has its donor's administrator.
func FindAdmin(ctx context.Context, dir string, db *mysql.Server, own mysql.DBA, offered []api.AdminLogin) (api.AdminLogin, error) {
	if own.User == "" {
		return api.AdminLogin{}, nil // the operator wants no such login
	}
	try := func(login api.AdminLogin) error {
		return mysql.DBA{User: login.User, Password: func() (string, error) { return login.Password, nil }}.Try(ctx, db)
	}
	file := statefile.AdminLogin.In(dir)
	password, refusal := own.Password()
	mine := api.AdminLogin{User: own.User, Password: password}
	if refusal == nil {
		refusal = try(mine)
	}
	if refusal == nil {
		return mine, file.Remove()
	}
	stored, err := mysql.InheritedAdmin(dir)
	if err != nil {
		return api.AdminLogin{}, err
	}
	if stored.User != "" && try(stored) == nil {
		return stored, nil
	}
	for _, login := range offered {
		if try(login) == nil {
			return login, file.Write(login)
		}
	}
	return api.AdminLogin{}, refusal
}
