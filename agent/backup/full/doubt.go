package full

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/transport/api"
)

// doubtKinds are the values of Manifest.Doubt, the strongest evidence last.
var doubtKinds = []string{api.DoubtDrift, api.DoubtDrill}

// doubtKey names an empty object beside a manifest. The listing of the manifests finds it, and older releases read only *.json.
func doubtKey(a backup.Archive, id, kind string) string { return key(a, "full", id+".doubt-"+kind) }

// RecordDoubt notes in the storage that a backup may have wrong rows. kind is api.DoubtDrift or api.DoubtDrill.
func RecordDoubt(ctx context.Context, a backup.Archive, id, kind string) error {
	if err := a.Store.Put(ctx, doubtKey(a, id, kind), strings.NewReader("")); err != nil {
		return fmt.Errorf("record that backup %s may have wrong rows: %w", id, err)
	}
	return nil
}

// Doubt records the backups that overlap one of the periods, whichever server took them.
func (b *Backups) Doubt(ctx context.Context, order api.BackupDoubts) error {
	a := backup.Archive{Store: b.cfg.Storage, Group: order.HostGroup}
	backups, _, err := list(ctx, a)
	if err != nil {
		return err
	}
	for _, m := range backups {
		if m.Doubt == "" && slices.ContainsFunc(order.Periods, m.overlaps) {
			if err := RecordDoubt(ctx, a, m.ID, api.DoubtDrift); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m Manifest) overlaps(p api.DoubtPeriod) bool {
	return m.Server == p.Address && m.Ended.UnixMilli() >= p.FromMS && (p.UntilMS == 0 || m.Started.UnixMilli() <= p.UntilMS)
}

// Doubted says why the backup may have wrong rows, or returns "".
func (m Manifest) Doubted() string {
	if m.Doubt == "" {
		return ""
	}
	return fmt.Sprintf("backup %s may lack rows or have wrong ones: %s", m.ID, api.DoubtText(m.Doubt, m.Server))
}

// Sound returns the catalog without the doubted backups.
func (c Catalog) Sound() Catalog {
	c.Backups = slices.DeleteFunc(slices.Clone(c.Backups), func(m Manifest) bool { return m.Doubt != "" })
	return c
}

// keptBase is BaseOf for an expiry, in which a doubted backup never replaces a sound one.
func (c Catalog) keptBase(line history.Path, cutoff time.Time) (Manifest, bool) {
	if base, ok := c.Sound().BaseOf(line, cutoff); ok {
		return base, true
	}
	return c.BaseOf(line, cutoff)
}

// removeDoubts deletes the records of a backup whose manifest is gone.
func (m Manifest) removeDoubts(ctx context.Context, a backup.Archive) error {
	if m.Doubt == "" {
		return nil
	}
	for _, kind := range doubtKinds {
		if err := a.Store.Delete(ctx, doubtKey(a, m.ID, kind)); err != nil {
			return err
		}
	}
	return nil
}
