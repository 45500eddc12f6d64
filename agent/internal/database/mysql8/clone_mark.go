package mysql8

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Files in the data directory.
const (
	// incompleteMark exists from before a clone deletes the data until the copy is complete. The server itself cannot tell:
	// after a failed clone it has no tables and an empty GTID set, and would follow a source from its first transaction.
	incompleteMark = "zero-clone-incomplete"
	// uuidFile is set aside, so that the copy starts with a new UUID. The server would otherwise give the GTIDs of its
	// errant transactions to new ones.
	uuidFile, uuidAside = "auto.cnf", "auto.cnf.before-clone"
)

// BeginClone stops replication, and marks the server's data as incomplete. wasComplete is false if the mark existed.
func (s *Server) BeginClone(ctx context.Context) (wasComplete bool, err error) {
	err = s.inDataDir(ctx, func(c *core.Session, dir string) error {
		if err := s.ifPrivileged(c.ExecWithin(ctx, stopBeforeClone, "stop replica", "STOP REPLICA")); err != nil {
			return err
		}
		if err := os.Rename(filepath.Join(dir, uuidFile), filepath.Join(dir, uuidAside)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		mark := filepath.Join(dir, incompleteMark)
		_, err := os.Stat(mark)
		wasComplete = errors.Is(err, fs.ErrNotExist)
		return durable.Write(mark, []byte("A clone has begun to replace this data, and has not completed.\n"), 0o644)
	})
	s.IgnoreSource(err == nil)
	return wasComplete, err
}

// EndClone removes the mark if the data is complete: it is the finished copy, or the clone has deleted nothing.
// A server that has not started since BeginClone keeps its UUID.
func (s *Server) EndClone(ctx context.Context, complete bool) error {
	defer s.IgnoreSource(false)
	return s.inDataDir(ctx, func(_ *core.Session, dir string) error {
		aside := filepath.Join(dir, uuidAside)
		if err := os.Link(aside, filepath.Join(dir, uuidFile)); err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		obsolete := []string{aside}
		if complete {
			obsolete = append(obsolete, filepath.Join(dir, incompleteMark))
		}
		for _, path := range obsolete {
			if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return durable.SyncDir(dir)
	})
}

func (s *Server) inDataDir(ctx context.Context, f func(c *core.Session, dir string) error) error {
	c, err := s.PluginSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	dir, err := c.Value(ctx, "read datadir", "SELECT @@global.datadir")
	if err != nil {
		return err
	}
	return f(c, dir)
}

// ifPrivileged turns the error of a missing privilege into a warning. Outside a host group, the agent's account may be
// allowed to clone but not to manage replication.
func (s *Server) ifPrivileged(err error) error {
	if core.ErrNumber(err) != core.NumSpecificAccess {
		return err
	}
	s.Log.Warn("the clone leaves the server's replication as it is", "error", err)
	return nil
}

// refuseIncomplete keeps a server whose clone has failed from replicating, and from becoming the primary.
func refuseIncomplete(ctx context.Context, c *core.Session) error {
	dir, err := c.Value(ctx, "read datadir", "SELECT @@global.datadir")
	if err != nil {
		return err
	}
	mark := filepath.Join(dir, incompleteMark)
	if _, err := os.Stat(mark); err != nil { // an agent that cannot see the directory has made no mark
		return nil
	}
	return incompleteError{}
}

// incompleteError matches core.ErrPurged, because only a rebuild helps.
type incompleteError struct{}

func (incompleteError) Error() string {
	return "a clone that failed may have deleted this server's data (after a repair by hand, run `zeroctl repair rebuilt`)"
}

func (incompleteError) Is(target error) bool { return target == core.ErrPurged }

// ContinueAt makes a fresh copy read-only, and drops the source that it has inherited from its donor. The copy's GTID
// set is part of its data, so ContinueAt only checks that the set covers position.
func (s *Server) ContinueAt(ctx context.Context, position, _ string) error {
	want, err := gtid.Parse(position)
	if err != nil {
		return err
	}
	c, err := s.PluginSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.Exec(ctx, "make the copy read-only", fenceStatement); err != nil {
		return err
	}
	for _, statement := range []string{"STOP REPLICA", "RESET REPLICA ALL"} {
		if err := s.ifPrivileged(c.Exec(ctx, "drop the donor's source", statement)); err != nil {
			return err
		}
	}
	h, err := readHistory(ctx, c)
	if err == nil && !h.executed.Covers(want) {
		err = fmt.Errorf("the copy lacks %s, which its donor had", core.Clip(want.Minus(h.executed).String()))
	}
	return err
}
