package shutdown

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// readTimeout bounds the reading of one binary log. No failover begins meanwhile.
	readTimeout = 30 * time.Second
	// awaitLook is the pause between two looks for the result.
	awaitLook = 2 * time.Millisecond
)

// Unknown stands for the set of a log that cannot be read. It refuses a lossless failover.
var Unknown = gtid.Unknown(nil).String()

// Server is the agent's knowledge of its server.
type Server interface {
	Status() health.Status
	Probe(ctx context.Context) (mysql.State, error)
}

// ClosedLog reads what a dead MySQL primary may have confirmed in its shutdown.
type ClosedLog struct {
	server Server
	hurry  func()
	log    hclog.Logger
	wake   chan struct{}

	mu       sync.Mutex // a leaf
	answered int        // the process that last answered
	stopping bool       // that process has since announced its shutdown, or removed its socket
	diedAt   time.Time  // the death that set is about
	set      string     // outlasts the crash of a later process that was never admitted
}

// NewClosedLog returns a reader for the server. hurry requests a heartbeat.
func NewClosedLog(server Server, hurry func(), log hclog.Logger) *ClosedLog {
	return &ClosedLog{server: server, hurry: hurry, log: log, wake: make(chan struct{}, 1)}
}

// Look follows each check of the server. It waits for nothing.
func (c *ClosedLog) Look() {
	now := c.server.Status()
	c.mu.Lock()
	switch {
	case now.State.Reachable:
		c.answered, c.stopping = now.PID, false
		if now.Memory.Admits(now.State) && !c.diedAt.After(now.DiedAt) { // now may be older than the death
			c.set = ""
		}
	case !now.Dead && now.PID == c.answered && mysql.ShuttingDown(now.Trouble):
		c.stopping = true
	}
	c.mu.Unlock()
	c.Report(now)
}

// Report returns the set at the end of the log, or "" unless the primary was shut down. Until ready, the keepers must not
// hear of the death.
func (c *ClosedLog) Report(now health.Status) (set string, ready bool) {
	if m := now.Memory; !now.Dead || !now.OnMySQL() || m.Primary != m.Address || now.Clone.Suspended {
		return "", true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.diedAt.Equal(now.DiedAt) {
		return c.set, true
	}
	select {
	case c.wake <- struct{}{}:
	default:
	}
	return "", false
}

// Await is Report after a wait until it is ready. The set is Unknown if ctx ends first.
func (c *ClosedLog) Await(ctx context.Context) string {
	for {
		if set, ready := c.Report(c.server.Status()); ready {
			return set
		}
		if !wait.Sleep(ctx, awaitLook) {
			return Unknown
		}
	}
}

// Run reads the log after each death, until ctx ends.
func (c *ClosedLog) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		}
		now := c.server.Status()
		if _, ready := c.Report(now); !ready {
			set := c.read(ctx, now)
			c.mu.Lock()
			c.diedAt, c.set = now.DiedAt, cmp.Or(set, c.set)
			c.mu.Unlock()
			c.hurry()
		}
	}
}

func (c *ClosedLog) read(ctx context.Context, now health.Status) string {
	if _, err := os.Lstat(filepath.Join(now.Memory.DataDir, mysql.EmptyMark)); err == nil {
		return "" // R42: the log is lost with the data directory, as it is with a host
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	c.mu.Lock()
	stopping := c.stopping || now.ShutDown
	c.mu.Unlock()
	set, err := confirmed(ctx, now.Memory.BinlogIndex, now.Memory.DataDir, now.Memory.Keyring, stopping)
	switch {
	case err != nil && !stopping && c.leftSocket(ctx):
		c.log.Info("the server has crashed, so its unreadable binary log does not matter", "error", err)
		return ""
	case err != nil:
		c.log.Error("the server may have been shut down, and its binary log cannot be read: a lossless failover needs its return", "error", err)
		return Unknown
	case !set.Empty():
		c.log.Warn("the primary was shut down: every transaction of its binary log may have been confirmed", "gtids", set.String())
	}
	return set.String()
}

// leftSocket reports whether the dead server's socket is still there. A shutdown removes it.
func (c *ClosedLog) leftSocket(ctx context.Context) bool {
	_, err := c.server.Probe(ctx)
	return err != nil && errors.Is(c.server.Status().Trouble, syscall.ECONNREFUSED)
}

// confirmed returns the set at the end of the last binary log. The set is empty after a crash, which confirms nothing.
// stopping means that a shutdown had begun, so the log counts even if it is still open.
func confirmed(ctx context.Context, index, dataDir, keyring string, stopping bool) (gtid.Set, error) {
	path, err := LastLog(index, dataDir)
	if err != nil {
		return gtid.Set{}, err
	}
	file, err := atrest.Open(path, atrest.Source{File: keyring}.Find)
	if err != nil {
		return gtid.Set{}, err
	}
	defer file.Close()
	head, err := binlog.NewReader(file.All())
	if err != nil {
		return gtid.Set{}, fmt.Errorf("%s: %w", path, err)
	}
	if head.InUse() && !stopping {
		return gtid.Set{}, nil
	}
	defer context.AfterFunc(ctx, func() { _ = file.Close() })() // fails the next read
	sets, err := binlog.ReadSets(file.All())
	if err != nil {
		return gtid.Set{}, fmt.Errorf("%s: %w", path, errors.Join(err, ctx.Err()))
	}
	return sets.Before.Union(sets.Own), nil
}

// LastLog returns the path of the newest binary log. The index names the files relative to the data directory.
func LastLog(index, dataDir string) (string, error) {
	if index == "" {
		return "", errors.New("the agent has never seen where the server keeps its binary logs")
	}
	text, err := os.ReadFile(index)
	if err != nil {
		return "", err
	}
	names := strings.TrimSpace(string(text))
	name := names[strings.LastIndexByte(names, '\n')+1:]
	switch {
	case name == "":
		return "", fmt.Errorf("%s names no binary log", index)
	case filepath.IsAbs(name):
		return name, nil
	}
	return filepath.Join(dataDir, name), nil
}
