//go:build linux && !portable

package backups

import (
	"context"
	"database/sql"

	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// serverAccount is the operator's login to a live server, whose address another flag gives.
type serverAccount struct {
	user, passwordRef string
	tls               api.ReplicationTLS
}

func (s *serverAccount) flags(flags *pflag.FlagSet, addressFlag string) {
	flags.StringVar(&s.user, "user", "", "`account` to log in with at --"+addressFlag)
	flags.StringVar(&s.passwordRef, "password-ref", "", "`reference` to the password of --user: ${file:/path} or ${env:NAME}")
	command.TLSFlags(flags, &s.tls)
}

// at returns a function that logs in at address for the time of one call.
func (s serverAccount) at(ctx context.Context, a *app.App, addressFlag, address string) (func(context.Context, func(*sql.Conn) error) error, error) {
	if err := lookup.AddressOrName(ctx, a, &address); err != nil {
		return nil, exit.BadInputf("--%s: %w", addressFlag, err)
	}
	server, err := conf.ParseDatasource(address)
	if err != nil {
		return nil, exit.BadInputf("--%s: %w", addressFlag, err)
	}
	if (s.tls.Cert == "") != (s.tls.Key == "") {
		return nil, exit.Usagef("--tls-cert and --tls-key: give both or neither")
	}
	var password string
	if s.passwordRef != "" {
		if password, err = input.Secret(a, "password-ref", s.passwordRef); err != nil {
			return nil, err
		}
	}
	s.tls.Enabled = s.tls != api.ReplicationTLS{}
	login := mysql.Login{User: s.user, Password: func() (string, error) { return password, nil }, Secure: mysql.ReplicationTLS(s.tls)}
	return func(ctx context.Context, f func(*sql.Conn) error) error { return login.Visit(ctx, server.Address, f) }, nil
}
