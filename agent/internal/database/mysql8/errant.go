package mysql8

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// SourceState reads what a source has logged, using the replication account. The result includes the commits that wait
// for an acknowledgement, because replicas may have them already (L11).
func (s *Server) SourceState(ctx context.Context, src core.Source) (string, error) {
	c, err := s.DialSource(ctx, src.Host, src.Port)
	if err != nil {
		return "", fmt.Errorf("ask the source what it has: %w", err)
	}
	defer c.End()
	h, err := readHistory(ctx, c.Session)
	if err != nil {
		return "", fmt.Errorf("ask %s what it has: %w", src.Address(), err)
	}
	return h.logged(nil).String(), nil
}

// errantSet returns the executed transactions that sourceState lacks, or core.ErrNoErrants. On a receiving replica it
// leaves out what the source has sent, which may be newer than sourceState.
func errantSet(ctx context.Context, c *core.Session, sourceState string) (gtid.Set, error) {
	source, err := parseSet(sourceState)
	if err != nil {
		return source, fmt.Errorf("state of the source: %w", err)
	}
	h, err := readHistory(ctx, c)
	if err != nil {
		return gtid.Unknown(err), err
	}
	r, err := c.SingleSource(ctx)
	if err != nil {
		return gtid.Unknown(err), err
	}
	errant := h.executed.Minus(source)
	if r.Receiving() {
		sent, _ := parseSet(r.Retrieved) // an error makes errant unknown
		errant = errant.Minus(sent)
	}
	if errant.Empty() {
		return errant, core.ErrNoErrants
	}
	return errant, errant.Err()
}

// SaveErrant copies the binary logs that hold errant transactions into a new directory below dir, and returns its path.
// The note errant.txt there has the mysqlbinlog command that shows them.
func (s *Server) SaveErrant(ctx context.Context, sourceState, dir string) (string, error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return "", fmt.Errorf("save errant transactions: %w", err)
	}
	defer c.Close()
	path, err := saveErrant(ctx, c, sourceState, dir)
	if err != nil {
		return "", fmt.Errorf("save errant transactions of %s: %w", s.Cfg.Address, err)
	}
	return path, nil
}

func saveErrant(ctx context.Context, c *core.Session, sourceState, dir string) (string, error) {
	errant, err := errantSet(ctx, c, sourceState)
	if err != nil {
		return "", err
	}
	digest := sha256.Sum256([]byte(errant.String())) // a set can be longer than a file's name
	path := filepath.Join(dir, fmt.Sprintf("errant-%x", digest[:8]))
	note := fmt.Sprintf("errant: %s\nsource: %s\nshow them: mysqlbinlog -v --include-gtids='%[1]s' *.[0-9]*\n", errant, sourceState)
	return path, core.SaveLogs(ctx, path, note, func() (paths []string, _ error) {
		files, err := logsWith(ctx, c, errant)
		var total uint64
		for _, f := range files {
			if f.encrypted { // the copy stays encrypted, so it is of use only with a key file
				log, err := atrest.Open(f.path, c.KeyFinder(ctx))
				if err != nil {
					return nil, fmt.Errorf("%w: save them with mysqlbinlog --read-from-remote-server", err)
				}
				_ = log.Close() // only read
			}
			if total += f.size; total > core.MaxSaved {
				return nil, core.ErrTooMuchToSave
			}
			paths = append(paths, f.path)
		}
		return paths, err
	})
}

// errantLog is a binary log with errant transactions.
type errantLog struct {
	path      string
	size      uint64
	encrypted bool
	errant    gtid.Set
}

// logsWith finds the files that hold the transactions of a set, newest first. It leaves out purged transactions.
func logsWith(ctx context.Context, c *core.Session, wanted gtid.Set) ([]errantLog, error) {
	dir, err := c.BinlogDirectory(ctx)
	if err != nil {
		return nil, err
	}
	h, err := readHistory(ctx, c)
	if err != nil {
		return nil, err
	}
	logs, err := c.Query(ctx, "show binary logs", "SHOW BINARY LOGS")
	if err != nil {
		return nil, err
	}
	var found []errantLog
	wanted = wanted.Minus(h.purged)
	for i := len(logs) - 1; i >= 0 && !wanted.Empty(); i-- {
		f := errantLog{path: filepath.Join(dir, filepath.Base(logs[i]["Log_name"])), size: logs[i].Uint("File_size"), encrypted: logs[i]["Encrypted"] == "Yes"}
		before, err := f.previous(ctx, c)
		if err != nil {
			return nil, err
		}
		if f.errant = wanted.Minus(before); !f.errant.Empty() {
			found = append(found, f)
		}
		wanted = wanted.Intersect(before)
	}
	return found, nil
}

// previous returns the transactions of all earlier files.
func (f errantLog) previous(ctx context.Context, c *core.Session) (gtid.Set, error) {
	head, err := f.events(ctx, c, firstEventAt, 2)
	if err == nil && (len(head) < 2 || head[1]["Event_type"] != "Previous_gtids") {
		err = fmt.Errorf("%s begins without the set of the earlier files", f.path)
	}
	if err != nil {
		return gtid.Unknown(err), err
	}
	return gtid.Parse(head[1]["Info"])
}

// events lists at most limit events, from an offset on.
func (f errantLog) events(ctx context.Context, c *core.Session, from uint64, limit int) ([]core.Record, error) {
	name, err := core.QuoteMax("binary log", filepath.Base(f.path), core.MaxPathLiteral)
	if err != nil {
		return nil, err
	}
	return c.Query(ctx, "show binlog events", fmt.Sprintf("SHOW BINLOG EVENTS IN %s FROM %d LIMIT %d", name, from, limit))
}
