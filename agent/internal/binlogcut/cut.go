package binlogcut

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/internal/shutdown"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// unloggedWithin is how long before the first cut transaction a write to another engine's table counts as possibly unlogged.
const unloggedWithin = time.Second

var errMayBeConfirmed = errors.New("the transactions are not known to have waited for a replica until the crash")

// cut is one attempt to truncate a dead server's last binary log.
type cut struct {
	server   rolestate.Memory
	waiting  waiting
	failover api.Replacement
	primary  gtid.Set // all that the present primary has
	copies   string   // the directory of saved transactions
	journal  *Journal
}

// run truncates the log if R45 allows that. It returns nil also if there is nothing to cut.
func (c cut) run(ctx context.Context) error {
	return c.withSteps(ctx, func(steps []func() error) error {
		for _, step := range steps {
			if err := step(); err != nil {
				return err
			}
		}
		return nil
	})
}

// withSteps passes the steps of the cut to take, while no server can start.
func (c cut) withSteps(ctx context.Context, take func([]func() error) error) error {
	return whileLocked(c.server.DataDir, func() error {
		path, err := shutdown.LastLog(c.server.BinlogIndex, c.server.DataDir)
		if err != nil {
			return err
		}
		log, err := atrest.Open(path, atrest.Source{File: c.server.Keyring}.Find)
		if err != nil {
			return err
		}
		defer log.Close()
		defer context.AfterFunc(ctx, func() { _ = log.Close() })() // fails the next read
		steps, err := c.plan(log)
		if err != nil {
			return fmt.Errorf("%s: %w", filepath.Base(path), errors.Join(err, ctx.Err()))
		}
		return take(steps)
	})
}

// plan returns steps that can be repeated after a kill. Only the last one changes what recovery does.
func (c cut) plan(log *atrest.Log) ([]func() error, error) {
	info, err := log.Stat()
	if err != nil {
		return nil, err
	}
	t, err := findTail(log, log.End(info), c.primary)
	if err != nil || t.gtids.Empty() {
		return nil, err
	}
	if err := c.check(t); err != nil {
		return nil, err
	}
	digest := sha256.Sum256([]byte(t.gtids.String()))
	saved := filepath.Join(c.copies, fmt.Sprintf("cut-%s-%x", t.began.Format("20060102T150405.000000"), digest[:4]))
	steps := []func() error{
		func() error { return save(saved, log, t, info.Size()) },
		func() error { return c.journal.begin(c.waiting.Started, t.gtids, saved) },
	}
	if !c.failover.AskedAll || c.waiting.OtherReaders { // R45: no GTID may name two transactions
		steps = append(steps, func() error { return dropUUID(c.server.DataDir) })
	}
	size := info.Size() - (log.End(info) - t.from) // an encrypted file has a header before the offset 0
	return append(steps, func() error { return truncate(log.Name(), size) }), nil
}

// check fails if the tail's transactions may have been confirmed to a client, or committed by an earlier recovery (R45).
func (c cut) check(t tail) error {
	before, unreadRecord := gtid.Parse(c.waiting.Before)
	received, unreadFailover := gtid.Parse(c.failover.Received)
	if err := errors.Join(unreadRecord, unreadFailover); err != nil {
		return err
	}
	waited := t.gtids.From(c.waiting.UUID).Minus(before).Minus(received)
	if doubtful := t.gtids.Minus(waited); !doubtful.Empty() {
		return fmt.Errorf("%w: %s", errMayBeConfirmed, doubtful)
	}
	if err := c.waiting.Mark.check(c.server.DataDir); err != nil {
		return err
	}
	return checkOtherEngines(c.server.DataDir, t.began.Add(-unloggedWithin))
}

// save copies the tail into the directory path. It copies an encrypted log whole, so that no row is stored in plain text.
func save(path string, log *atrest.Log, t tail, fileSize int64) error {
	name := filepath.Base(log.Name())
	note := fmt.Sprintf("cut from %s at %d: %s\nshow them: mysqlbinlog -v --include-gtids='%[3]s' *.[0-9]*\n", name, t.from, t.gtids)
	if !log.Encrypted() {
		return saveCopy(path, note, name, excerpt(log, t.header, t.from, t.to), int64(len(t.header))+t.to-t.from)
	}
	file, err := os.Open(log.Name())
	if err != nil {
		return err
	}
	defer file.Close()
	note += "decrypt the file first, with the server's present keys: zeroagent decrypt-binlog --file FILE --key-file KEYS\n"
	return saveCopy(path, note, name, file, fileSize)
}
