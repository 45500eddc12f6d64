package restore

import (
	"context"
	"io"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/internal/mysqld"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/transport/gtid"
)

// flavor is the part of a restore that differs between MariaDB and MySQL.
type flavor interface {
	// extract unpacks a backup's stream into an empty directory.
	extract(ctx context.Context, stream io.Reader, dir string) error
	// prepare makes an extracted backup ready for the private server, and writes the result's option file.
	prepare(ctx context.Context, s *stage, t *settings) error
	// serve starts the private server, calls work, and shuts the server down cleanly. After an error it kills the server.
	serve(ctx context.Context, s *stage, zone string, options []string, work func(context.Context, session) error) error
	// replay applies a course, and compares the server's own record with it.
	replay(ctx context.Context, db session, c replayRange) error
	// hostOptions returns what this host's option files give to a server.
	hostOptions(ctx context.Context) (map[string]string, error)
}

// replayRange is the way from a backup to the target.
type replayRange struct {
	from, to     gtid.Set
	unlogged     gtid.Set // the openings of rewinds on the way
	transactions int64
	file         string     // has exactly these transactions
	pauses       *liveCheck // may be nil
}

// flavorOf fails unless this host has the programs for a backup.
func flavorOf(ctx context.Context, base full.Manifest) (flavor, error) {
	if base.MySQL() {
		program, err := mysqld.Find(ctx, base.Version, "")
		return mySQL{program: program}, err
	}
	return mariaDB{}, mariabackup.Fits(ctx, base.Version)
}
