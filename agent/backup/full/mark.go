package full

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	markInterval = 10 * time.Second
	roleInterval = 500 * time.Millisecond
)

// markPrimary renews the archive's mark while this server is the confirmed primary.
func (b *Backups) markPrimary(ctx context.Context) {
	warn := b.warnOnce(ctx, "cannot name the primary in the backup storage; a restore may need --to-gtid")
	for marked := (time.Time{}); wait.Sleep(ctx, roleInterval); {
		if a, primary, err := b.archive(); err != nil || !primary {
			marked = time.Time{}
		} else if time.Since(marked) >= markInterval {
			marked = time.Now()
			warn(b.mark(ctx, a))
		}
	}
}

func (b *Backups) mark(ctx context.Context, a backup.Archive) error {
	ctx, cancel := context.WithTimeout(ctx, markInterval)
	defer cancel()
	now := time.Now().UTC() // before the state is read
	var stored string
	if b.cfg.Stored != nil {
		stored = b.cfg.Stored()
	}
	p, err := b.cfg.Server.Provenance(ctx)
	if err != nil {
		return err
	}
	if _, primary, err := b.archive(); err != nil || !primary {
		return err
	}
	mark := history.Mark{Server: b.cfg.Server.Address(), ServerID: p.ServerID, State: p.State, Time: now}
	if b.cfg.Archived != nil {
		mark.Archived = b.cfg.Archived().UTC()
	}
	if within(stored, p.State) { // otherwise it is from before a clone or a rewind
		mark.Stored = stored
	}
	return mark.Put(ctx, a)
}

// within reports whether a GTID state has no transaction beyond another.
func within(part, whole string) bool {
	inner, badPart := mysql.ParseGTIDState(part)
	outer, badWhole := mysql.ParseGTIDState(whole)
	return badPart == nil && badWhole == nil && outer.Contains(inner)
}
