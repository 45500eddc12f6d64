package dbserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/cli/internal/sqlload"
)

// loadTimeout bounds the session of one dump.
const loadTimeout = 30 * 24 * time.Hour

// Load runs a dump or a script. It refuses a replica with sqlload.ErrReadOnly.
func (a Admin) Load(ctx context.Context, in io.Reader, o sqlload.Options) (report sqlload.Report, _ error) {
	f, err := a.Inspect(ctx)
	if err != nil {
		return report, err
	}
	if len(f.Sources) > 0 {
		return report, fmt.Errorf("%w: run the command on the host or in the container of %s", sqlload.ErrReadOnly, f.Sources[0].Address)
	}
	cfg := driver.NewConfig() // without multiple statements, because the loader judges each one
	cfg.Net, cfg.Addr, cfg.User, cfg.Passwd, cfg.MaxAllowedPacket = "unix", a.Socket, a.User, a.Password, 0
	err = connect(ctx, cfg, loadTimeout, func(ctx context.Context, s session) (err error) {
		report, err = sqlload.Load(ctx, s.conn, in, o)
		return err
	})
	if errors.Is(err, sqlload.ErrReadOnly) {
		err = fmt.Errorf("%w: `zeroctl status` names the primary", err)
	}
	return report, err
}
