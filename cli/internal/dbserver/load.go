package dbserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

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
	if f.Standby {
		return report, fmt.Errorf("%w: its group is a standby, so load the dump at the source", sqlload.ErrReadOnly)
	}
	if len(f.Sources) > 0 {
		return report, fmt.Errorf("%w: run the command on the host or in the container of %s", sqlload.ErrReadOnly, f.Sources[0].Address)
	}
	cfg := a.config()
	cfg.MultiStatements = false // the loader judges each one
	cfg.MaxAllowedPacket = 0    // the server's
	err = connect(ctx, cfg, loadTimeout, func(ctx context.Context, s session) (err error) {
		report, err = sqlload.Load(ctx, s.conn, in, o)
		return err
	})
	if errors.Is(err, sqlload.ErrReadOnly) {
		err = fmt.Errorf("%w: `zeroctl status` names the primary", err)
	}
	return report, err
}
