package core

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/zerokeeper/zero/internal/site"
)

// keepUnapplied gives a failed applier's relay log second names, because the promotion deletes the first ones (R50). With the
// source lost, that log has the only copy of acknowledged writes. Links need neither time nor room.
func (o *Roles) keepUnapplied(ctx context.Context, c *Session, r *Replication) error {
	if r == nil || r.SQLErrno == 0 && r.SQLError == "" {
		return nil
	}
	base, err := c.Value(ctx, "find the relay log", "SELECT COALESCE(NULLIF(@@relay_log_basename, ''), @@datadir)")
	if err != nil {
		return err
	}
	dir, prefix := filepath.Dir(base), site.Unapplied+time.Now().UTC().Format("20060102T150405.000Z")
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if _, number, ok := strings.Cut(entry.Name(), "-"+site.Channel+"."); ok && strings.Trim(number, "0123456789") == "" {
			err = errors.Join(err, os.Link(filepath.Join(dir, entry.Name()), filepath.Join(dir, prefix+"."+number)))
		}
	}
	if err != nil {
		return fmt.Errorf("keep the relay log that the failed applier has left; mend the applier's error, or let the agent write to %s: %w", dir, err)
	}
	o.s.Log.Warn("the source's last transactions could not be applied, and their relay log is kept", "files", filepath.Join(dir, prefix+".*"), "errno", r.SQLErrno)
	return nil
}
