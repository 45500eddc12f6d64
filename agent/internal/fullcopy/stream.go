package fullcopy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/capacity"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// ErrTemporaryTables means that the binary log could not continue a copy.
var ErrTemporaryTables = errors.New("no copy has temporary tables, so later statements would fail on it")

const (
	patience   = 30 * time.Second // for a replica's temporary tables to close
	look       = 50 * time.Millisecond
	maxSamples = 4096
	useRows    = "run SET GLOBAL binlog_format=ROW on the primary, and let its clients reconnect"
)

// Server is the server that is copied.
type Server interface {
	TemporaryTables(ctx context.Context) (mysql.TemporaryTables, error)
}

// Stream waits until the server has no temporary table that replicates, and then is [mariabackup.StreamPosition]. It fails
// with ErrTemporaryTables if the wait is in vain, or if such a table was open at the copy's position.
func Stream(ctx context.Context, server Server, login mariabackup.Login, w io.Writer, log hclog.Logger) (mariabackup.Position, error) {
	out := &spool{to: w, size: int(max(leastSpool, min(capacity.Memory()/2, largestSpool)))}
	at, err := stream(ctx, server, out, log, func(w io.Writer) (mariabackup.Position, error) { return mariabackup.StreamPosition(ctx, login, w) })
	return at, out.finish(err)
}

// Around is Stream for a copy that take makes in another way. A table counts if it was open at any time meanwhile.
func Around(ctx context.Context, server Server, log hclog.Logger, take func() error) error {
	_, err := stream(ctx, server, nil, log, func(w io.Writer) (mariabackup.Position, error) {
		w.(mariabackup.Hurried).Hurry()
		return mariabackup.Position{}, take()
	})
	return err
}

func stream(ctx context.Context, server Server, w io.Writer, log hclog.Logger, backup func(io.Writer) (mariabackup.Position, error)) (mariabackup.Position, error) {
	if err := awaitNone(ctx, server, log); err != nil {
		return mariabackup.Position{}, err
	}
	out := &hurried{Writer: w, locking: make(chan struct{})}
	watching, stop := context.WithCancel(ctx)
	var seen samples
	var watcher sync.WaitGroup
	watcher.Go(func() { seen = watch(watching, server, out.locking) })
	at, err := backup(out)
	stop()
	watcher.Wait()
	if err != nil {
		return at, err
	}
	last, err := server.TemporaryTables(ctx)
	if err != nil {
		return at, err
	}
	return at, refusal(seen.with(last).at(at.File, at.Offset))
}

func awaitNone(ctx context.Context, server Server, log hclog.Logger) error {
	for end, first := time.Now().Add(patience), true; ; first = false {
		t, err := server.TemporaryTables(ctx)
		if err != nil {
			return err
		}
		if t.Open == 0 || time.Now().After(end) {
			return refusal(t)
		}
		if first {
			log.Info("the copy waits for temporary tables of replication to close", "open", t.Open, "limit", patience)
		}
		if !wait.Sleep(ctx, look) {
			return context.Cause(ctx)
		}
	}
}

func refusal(t mysql.TemporaryTables) error {
	switch {
	case t.Open > 0:
		return fmt.Errorf("%w: replication has %d open here (Slave_open_temp_tables): %s", ErrTemporaryTables, t.Open, useRows)
	case t.Format != "":
		return fmt.Errorf("%w: this primary logs them (binlog_format is %s), and cannot tell which are open: copy a replica, or %s",
			ErrTemporaryTables, t.Format, useRows)
	}
	return nil
}

// hurried is a writer that hears when mariadb-backup takes its locks. It closes locking, and tells the writer below it.
type hurried struct {
	io.Writer
	once    sync.Once
	locking chan struct{}
}

// Hurry implements mariabackup.Hurried.
func (h *hurried) Hurry() {
	h.once.Do(func() { close(h.locking) })
	if w, ok := h.Writer.(mariabackup.Hurried); ok {
		w.Hurry()
	}
}

// watch samples the server from the start of the locks until ctx ends. The binary log stands still at the copy's position
// while commits are blocked, so a sample usually has exactly that position.
func watch(ctx context.Context, server Server, locking <-chan struct{}) (seen samples) {
	select {
	case <-locking:
	case <-ctx.Done():
	}
	for ; ctx.Err() == nil; wait.Sleep(ctx, look) {
		if t, err := server.TemporaryTables(ctx); err == nil { // the other samples stand in for a missing one
			seen = seen.with(t)
		}
	}
	return seen
}

// samples are the latest different answers of the server.
type samples []mysql.TemporaryTables

func (s samples) with(t mysql.TemporaryTables) samples {
	if len(s) > 0 && s[len(s)-1] == t {
		return s
	}
	return append(s[max(0, len(s)+1-maxSamples):], t)
}

// at returns the worst sample of a position. If no sample has that position, all count.
func (s samples) at(file string, offset uint64) (worst mysql.TemporaryTables) {
	exact := slices.ContainsFunc(s, func(t mysql.TemporaryTables) bool { return t.At(file, offset) })
	for _, t := range s {
		if (!exact || t.At(file, offset)) && refusal(t) != nil {
			worst = t
		}
	}
	return worst
}
