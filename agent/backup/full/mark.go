package full

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	markInterval = 10 * time.Second
	roleInterval = 500 * time.Millisecond
)

// markPrimary renews the archive's mark while this server is the confirmed primary.
func (b *Backups) markPrimary(ctx context.Context) {
	warn := b.warnOnce(ctx, "cannot name the primary in the backup storage; a restore may need --to-gtid")
	files := b.cfg.Server.BinlogFiles()
	followed := false
	for marked := (time.Time{}); wait.Sleep(ctx, roleInterval); {
		if a, primary, err := b.archive(); err != nil || !primary {
			marked = time.Time{}
		} else if time.Since(marked) >= markInterval || followed != b.follows() {
			marked, followed = time.Now(), b.follows()
			warn(b.mark(ctx, a, files))
		}
	}
}

func (b *Backups) follows() bool { return b.cfg.Follows != nil && b.cfg.Follows() }

func (b *Backups) mark(ctx context.Context, a backup.Archive, files *mysql.BinlogFiles) error {
	ctx, cancel := context.WithTimeout(ctx, markInterval)
	defer cancel()
	now := time.Now().UTC() // before the state is read
	var stored string
	if b.cfg.Stored != nil {
		stored = b.cfg.Stored()
	}
	mark, err := history.Describe(ctx, b.cfg.Server, files)
	if err != nil {
		return err
	}
	if _, primary, err := b.archive(); err != nil || !primary {
		return err
	}
	mark.Time, mark.Follows = now, b.follows()
	if b.cfg.Archived != nil {
		mark.Archived = b.cfg.Archived().UTC()
	}
	if within(stored, mark.State) { // otherwise it is from before a clone or a rewind
		mark.Stored = stored
	}
	return mark.Put(ctx, a)
}

// within reports whether a GTID state has no transaction beyond another.
func within(part, whole string) bool {
	inner, _ := gtid.ParseState(part) // an unknown set covers nothing, and is not covered
	outer, _ := gtid.ParseState(whole)
	return outer.Covers(inner)
}
