package core

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/site"
)

// keepUnapplied gives a failed applier's relay log second names, because the promotion deletes the first ones (R50). With the
// source lost, that log has the only copy of acknowledged writes. Links need neither time nor room.
//
// It notes the outcome for the operator. Files that cannot be kept fail no promotion, because the operator has accepted the loss.
func (o *Roles) keepUnapplied(ctx context.Context, c *Session, r *Replication, res *FenceResult) error {
	if r == nil || r.SQLErrno == 0 && r.SQLError == "" {
		return nil
	}
	base, err := c.Value(ctx, "find the relay log", "SELECT COALESCE(NULLIF(@@relay_log_basename, ''), @@datadir)")
	if err != nil {
		return err
	}
	prefix := filepath.Join(filepath.Dir(base), site.Unapplied+time.Now().UTC().Format("20060102T150405.000Z"))
	kept, err := linkRelayLog(prefix)
	where := fmt.Sprintf("in %s.*: read those files with mysqlbinlog, and delete them once the rows are carried over", prefix)
	switch {
	case err == nil:
		res.Unapplied = "keeps the unapplied relay log " + where
	case kept > 0:
		res.Unapplied = fmt.Sprintf("keeps only a part of the unapplied relay log (%v) %s", err, where)
	default:
		res.Unapplied = fmt.Sprintf("could not keep the unapplied relay log (%v), so only the source has those writes", err)
	}
	res.Unapplied = fmt.Sprintf("the applier of %s has failed with error %d, and that host %s", o.s.Cfg.Address, r.SQLErrno, res.Unapplied)
	o.s.Log.Warn("the source's last transactions could not be applied", "outcome", res.Unapplied)
	return nil
}

// linkRelayLog links each of the channel's files in the directory of prefix as prefix.NUMBER. It returns the first error.
func linkRelayLog(prefix string) (kept int, _ error) {
	dir := filepath.Dir(prefix)
	entries, first := os.ReadDir(dir)
	for _, entry := range entries {
		_, number, ok := strings.Cut(entry.Name(), "-"+site.Channel+".")
		if !ok || strings.Trim(number, "0123456789") != "" {
			continue
		}
		err := os.Link(filepath.Join(dir, entry.Name()), prefix+"."+number)
		if err == nil {
			kept++
		}
		first = cmp.Or(first, err)
	}
	if kept == 0 && first == nil {
		return 0, fmt.Errorf("the agent finds none of its files in %s", dir)
	}
	return kept, first
}
