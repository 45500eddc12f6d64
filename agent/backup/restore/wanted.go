package restore

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/dump"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/internal/change"
	"github.com/zerokeeper/zero/agent/backup/internal/tablelist"
	"github.com/zerokeeper/zero/transport/gtid"
)

// findWanted returns dump.ErrMissing if the backup's list of tables and the transactions in log prove that the result at
// end lacks a wanted name. What it cannot read proves nothing, and the restored server then decides.
func (r Request) findWanted(ctx context.Context, base full.Manifest, end gtid.Set, log string) error {
	filtered := slices.ContainsFunc(r.Options, func(o string) bool { return strings.Contains(o, "replicate") }) // the replay may skip a DROP
	if len(r.Wanted) == 0 || filtered {
		return nil
	}
	r.Phase("checking the names")
	list, unreadable := r.namesOf(base, end)
	var traces []*tablelist.Trace
	for _, name := range r.Wanted {
		traces = append(traces, list.Trace(name.Database, name.Table, base.LowerCaseTableNames != 0))
	}
	if err := errors.Join(unreadable, follow(ctx, log, traces)); ctx.Err() != nil {
		return context.Cause(ctx)
	} else if err != nil {
		r.Phase(fmt.Sprintf("warning: the names are checked only after the restore: %v", err))
		return nil
	}
	var missing []string
	for i, t := range traces {
		if t.DroppedBy != "" {
			missing = append(missing, fmt.Sprintf("%s does not exist at the target, because %s has dropped it: give --before-gtid %[2]s", r.Wanted[i], t.DroppedBy))
		} else if t.Absent {
			missing = append(missing, fmt.Sprintf("%s does not exist at the target, because backup %s lacks it and no later statement creates it: "+
				"check its spelling, or find its DROP with zeroctl backup find and give --before-gtid", r.Wanted[i], base.ID))
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("%w: %s", dump.ErrMissing, strings.Join(missing, "; "))
	}
	return nil
}

// namesOf returns the backup's list, or nil. MariaDB's is made before and after the copy, so it may lack a table that existed
// only in between. It therefore counts only for a target after the copy.
func (r Request) namesOf(base full.Manifest, end gtid.Set) (tablelist.List, error) {
	after, _ := gtid.ParseState(base.State) // validated with the manifest
	if base.Names == "" || !base.MySQL() && !end.Covers(after.Position()) {
		return nil, nil
	}
	packed, err := base64.StdEncoding.DecodeString(base.Names)
	if err == nil && base.Recipients != "" {
		packed, err = r.Archive.Keys.Unseal(packed)
	}
	if err != nil {
		return nil, err
	}
	return tablelist.Unpack(packed)
}

func follow(ctx context.Context, log string, traces []*tablelist.Trace) error {
	file, err := os.Open(log)
	if err != nil {
		return err
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || info.Size() == 0 {
		return err
	}
	in, err := binlog.NewReader(file)
	for err == nil && ctx.Err() == nil {
		var tx binlog.Transaction
		var changes []change.Change
		tx, changes, err = change.Next(in)
		for _, c := range changes {
			for _, t := range traces {
				t.Follow(tx.ID(), c)
			}
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}
