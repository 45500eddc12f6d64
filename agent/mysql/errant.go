package mysql

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// maxSaved bounds the binary logs that SaveErrant copies, in bytes.
const maxSaved = 8 << 30

// SourceState reads a source's State.Executed as text, using the replication account.
// The result omits GTIDs that name other transactions on this server.
func (s *Server) SourceState(ctx context.Context, src Source) (string, error) {
	c, err := s.dialSource(ctx, src.Host, src.Port)
	if err != nil {
		return "", fmt.Errorf("ask the source what it has: %w", err)
	}
	defer c.end()
	_, state, pos, err := c.gtids(ctx)
	if err != nil {
		return "", fmt.Errorf("ask %s what it has: %w", src.address(), err)
	}
	all, err := executed(state, pos)
	if err != nil {
		return "", err
	}
	local, err := s.workSession(ctx)
	if err == nil {
		defer local.close()
		err = local.dropReused(ctx, all)
	}
	if err != nil {
		return "", fmt.Errorf("check %s for reused GTIDs: %w", s.cfg.Address, err)
	}
	return all.String(), nil
}

// SaveErrant copies the binary logs with errant transactions into a new directory below dir and returns its path.
// sourceState is the source's Executed. The copy goes back to the newest file whose initial state the source contains.
// An existing directory is kept.
func (s *Server) SaveErrant(ctx context.Context, sourceState, dir string) (path string, err error) {
	source, err := ParseGTIDState(sourceState)
	if err != nil {
		return "", fmt.Errorf("save errant transactions: state of the source: %w", err)
	}
	c, err := s.workSession(ctx)
	if err != nil {
		return "", fmt.Errorf("save errant transactions: %w", err)
	}
	defer c.close()
	path, err = c.saveErrant(ctx, source, dir)
	if err != nil {
		return "", fmt.Errorf("save errant transactions of %s: %w", s.cfg.Address, err)
	}
	return path, nil
}

func (c *session) saveErrant(ctx context.Context, source GTIDState, dir string) (string, error) {
	_, state, pos, err := c.gtids(ctx)
	if err != nil {
		return "", err
	}
	mine, err := executed(state, pos)
	if err != nil {
		return "", err
	}
	errant := Errant(mine, source)
	if len(errant) == 0 {
		return "", errors.New("there are none")
	}
	path := filepath.Join(dir, "errant-"+clip(strings.ReplaceAll(joinGTIDs(errant), ",", "_")))
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	files, err := c.errantFiles(ctx, source)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	tmp, err := os.MkdirTemp(dir, ".errant-*")
	if err != nil {
		return "", err
	}
	err = copyAll(ctx, files, tmp)
	if err == nil {
		err = os.WriteFile(filepath.Join(tmp, "errant.txt"), []byte("errant: "+joinGTIDs(errant)+"\nthis server: "+mine.String()+"\nsource: "+source.String()+"\n"), 0o600)
	}
	if err == nil {
		err = os.Rename(tmp, path)
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(tmp))
	}
	return path, nil
}

// errantFiles names the files to copy, newest first.
func (c *session) errantFiles(ctx context.Context, source GTIDState) ([]string, error) {
	base, err := c.value(ctx, "read log_bin_basename", "SELECT @@global.log_bin_basename")
	if err != nil {
		return nil, err
	}
	logs, err := c.query(ctx, "show binary logs", "SHOW BINARY LOGS")
	if err != nil {
		return nil, err
	}
	var files []string
	var total uint64
	for i := len(logs) - 1; i >= 0; i-- {
		name := logs[i]["Log_name"]
		if total += logs[i].uint("File_size"); total > maxSaved {
			return nil, fmt.Errorf("they are spread over more than %d bytes of binary logs: save them by hand", int64(maxSaved))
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
func (c *session) initialState(ctx context.Context, name string) (GTIDState, error) {
	quoted, err := quoteMax("binary log", name, maxPathLiteral)
	if err != nil {
		return nil, err
	}
	head, err := c.query(ctx, "show binlog events", "SHOW BINLOG EVENTS IN "+quoted+" LIMIT 4")
	if err != nil {
		return nil, err
	}
	for _, e := range head {
		if began, err := ParseGTIDState(strings.Trim(e["Info"], "[]")); err == nil && e["Event_type"] == "Gtid_list" {
			return began, nil
		}
	}
	return nil, fmt.Errorf("%s: %w", name, errNoInitialState)
}

// copyAll copies files and syncs them.
func copyAll(ctx context.Context, files []string, dir string) error {
	for _, name := range files {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := copyFile(name, filepath.Join(dir, filepath.Base(name))); err != nil {
			return err
		}
	}
	return nil
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}
