package full

import (
	"context"
	"encoding/base64"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/internal/tablelist"
)

// maxNames bounds a manifest's compressed list of tables, in bytes. Without a list, a restore finds a wrong name later.
const maxNames = 512 << 10

// listFiles adds the tables that a MariaDB server has now.
func (b *Backups) listFiles(ctx context.Context, list tablelist.List) error {
	has, err := b.cfg.Server.Contents(ctx)
	if err != nil {
		return err
	}
	return list.AddFiles(has.DataDir)
}

func (m *Manifest) setNames(a backup.Archive, list tablelist.List) (err error) {
	packed := list.Pack()
	if len(packed) > maxNames {
		return nil
	}
	if a.Keys.Recipients() != "" {
		if packed, err = a.Keys.Seal(packed); err != nil {
			return err
		}
	}
	m.Names = base64.StdEncoding.EncodeToString(packed)
	return nil
}
