package core

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/site"
)

// keepUnapplied gives a failed applier's relay log second names, because the promotion deletes the first ones (R50). With the
// source lost, that log has the only copy of acknowledged writes. Links need neither time nor room.
//
// It notes the outcome for the operator. Files that cannot be kept fail the promotion.
func (o *Roles) keepUnapplied(ctx context.Context, c *Session, r *Replication, res *FenceResult) error {
	if r == nil || r.SQLErrno == 0 && r.SQLError == "" {
		return nil
	}
	base, err := c.Value(ctx, "find the relay log", "SELECT COALESCE(NULLIF(@@relay_log_basename, ''), @@datadir)")
	if err != nil {
		return err
	}
	prefix := filepath.Join(filepath.Dir(base), site.Unapplied+time.Now().UTC().Format("20060102T150405.000Z"))
	if err := linkRelayLog(prefix); err != nil {
		return fmt.Errorf("the applier has failed with error %d, and its relay log cannot be kept: %w. Fix the applier; or copy the files *-%s.* of %s, "+
			"and run %s on that server. Then promote again", r.SQLErrno, err, site.Channel, filepath.Dir(base), o.sql.Channel.Reset)
	}
	res.Unapplied = fmt.Sprintf("the applier of %s has failed with error %d, and that host keeps the unapplied relay log in %s.*: "+
		"read those files with mysqlbinlog, and delete them once the rows are carried over", o.s.Cfg.Address, r.SQLErrno, prefix)
	o.s.Log.Warn("the source's last transactions could not be applied", "outcome", res.Unapplied)
	return nil
}

// linkRelayLog links each of the channel's files in the directory of prefix as prefix.NUMBER, or none of them.
func linkRelayLog(prefix string) error {
	dir := filepath.Dir(prefix)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var links []string
	for _, entry := range entries {
		_, number, ok := strings.Cut(entry.Name(), "-"+site.Channel+".")
		if !ok || strings.Trim(number, "0123456789") != "" {
			continue
		}
		if err := os.Link(filepath.Join(dir, entry.Name()), prefix+"."+number); err != nil {
			for _, link := range links {
				err = errors.Join(err, os.Remove(link))
			}
			return err
		}
		links = append(links, prefix+"."+number)
	}
	if len(links) == 0 {
		return fmt.Errorf("the agent finds none of its files in %s", dir)
	}
	return durable.SyncDir(dir)
}
