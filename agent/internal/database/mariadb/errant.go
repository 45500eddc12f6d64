package mariadb

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// SourceState reads a source's State.Executed as text, using the replication account.
// The result omits GTIDs that name other transactions on this server.
func (s *Server) SourceState(ctx context.Context, src core.Source) (string, error) {
	c, err := s.dialSource(ctx, src.Host, src.Port)
	if err != nil {
		return "", fmt.Errorf("ask the source what it has: %w", err)
	}
	defer c.End()
	_, state, pos, err := c.gtids(ctx)
	if err != nil {
		return "", fmt.Errorf("ask %s what it has: %w", src.Address(), err)
	}
	all, err := core.Executed(state, pos)
	if err != nil {
		return "", err
	}
	local, err := s.workSession(ctx)
	if err == nil {
		defer local.Close()
		err = local.dropReused(ctx, all)
	}
	if err != nil {
		return "", fmt.Errorf("check %s for reused GTIDs: %w", s.Cfg.Address, err)
	}
	return all.String(), nil
}

// SaveErrant copies the binary logs with errant transactions into a new directory below dir and returns its path.
// sourceState is the source's Executed. The copy goes back to the newest file whose initial state the source contains.
// An existing directory is kept.
func (s *Server) SaveErrant(ctx context.Context, sourceState, dir string) (path string, err error) {
	source, err := core.ParseGTIDState(sourceState)
	if err != nil {
		return "", fmt.Errorf("save errant transactions: state of the source: %w", err)
	}
	c, err := s.workSession(ctx)
	if err != nil {
		return "", fmt.Errorf("save errant transactions: %w", err)
	}
	defer c.Close()
	path, err = c.saveErrant(ctx, source, dir)
	if err != nil {
		return "", fmt.Errorf("save errant transactions of %s: %w", s.Cfg.Address, err)
	}
	return path, nil
}

func (c *session) saveErrant(ctx context.Context, source core.GTIDState, dir string) (string, error) {
	_, state, pos, err := c.gtids(ctx)
	if err != nil {
		return "", err
	}
	mine, err := core.Executed(state, pos)
	if err != nil {
		return "", err
	}
	errant := core.Errant(mine, source)
	if len(errant) == 0 {
		return "", errors.New("there are none")
	}
	path := filepath.Join(dir, "errant-"+core.Clip(strings.ReplaceAll(core.JoinGTIDs(errant), ",", "_")))
	note := "errant: " + core.JoinGTIDs(errant) + "\nthis server: " + mine.String() + "\nsource: " + source.String() + "\n"
	return path, core.SaveLogs(ctx, path, note, func() ([]string, error) { return c.errantFiles(ctx, source) })
}

// errantFiles names the files to copy, newest first.
func (c *session) errantFiles(ctx context.Context, source core.GTIDState) ([]string, error) {
	base, err := c.Value(ctx, "read log_bin_basename", "SELECT @@global.log_bin_basename")
	if err != nil {
		return nil, err
	}
	logs, err := c.Query(ctx, "show binary logs", "SHOW BINARY LOGS")
	if err != nil {
		return nil, err
	}
	var files []string
	var total uint64
	for i := len(logs) - 1; i >= 0; i-- {
		name := logs[i]["Log_name"]
		if total += logs[i].Uint("File_size"); total > core.MaxSaved {
			return nil, core.ErrTooMuchToSave
		}
		files = append(files, filepath.Join(filepath.Dir(base), filepath.Base(name)))
		began, err := c.initialState(ctx, name)
		if err != nil && !errors.Is(err, errNoInitialState) {
			return nil, err
		}
		if err == nil && source.Contains(began) {
			return files, nil
		}
	}
	return files, nil // every file
}

var errNoInitialState = errors.New("the binary log begins without a readable GTID list")

// initialState returns the GTID state at the beginning of a binary log.
func (c *session) initialState(ctx context.Context, name string) (core.GTIDState, error) {
	quoted, err := core.QuoteMax("binary log", name, core.MaxPathLiteral)
	if err != nil {
		return nil, err
	}
	head, err := c.Query(ctx, "show binlog events", "SHOW BINLOG EVENTS IN "+quoted+" LIMIT 4")
	if err != nil {
		return nil, err
	}
	for _, e := range head {
		if began, err := core.ParseGTIDState(strings.Trim(e["Info"], "[]")); err == nil && e["Event_type"] == "Gtid_list" {
			return began, nil
		}
	}
	return nil, fmt.Errorf("%s: %w", name, errNoInitialState)
}
