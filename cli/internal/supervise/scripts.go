package supervise

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// runScripts runs the first SQL scripts, if `zeroctl containers seed` has found this to be the first server of a new group.
// The other servers get the result with their clones. A failure discards the whole data directory, so no script runs twice on it.
func (s *supervisor) runScripts(ctx context.Context, root dbserver.Admin, output *os.File) error {
	entries, unlisted := os.ReadDir(s.Scripts)
	if errors.Is(unlisted, fs.ErrNotExist) {
		return nil
	}
	database, err := os.ReadFile(s.Volume.firstMark())
	if errors.Is(err, fs.ErrNotExist) {
		if len(entries) > 0 {
			s.Log.Info("the SQL scripts do not run here, because `zeroctl containers seed` has not made this the first server of a new group", "directory", s.Scripts)
		}
		return nil
	}
	if err := errors.Join(err, unlisted); err != nil {
		return err
	}
	if err := root.Exec(ctx, "CREATE DATABASE "+sqlquote.Name(string(database))); err != nil {
		return err
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") { // Kubernetes keeps its own entries there
			continue
		}
		s.Log.Info("running an SQL script", "file", entry.Name())
		if err := s.runScript(ctx, filepath.Join(s.Scripts, entry.Name()), root.Socket, string(database), output); err != nil {
			return fmt.Errorf("the script %s: %w", entry.Name(), err)
		}
	}
	return nil
}

// runScript uses the server's own client, as the vendors' images do.
func (s *supervisor) runScript(ctx context.Context, path, socket, database string, output *os.File) (err error) {
	if strings.HasSuffix(path, ".sql.gz") {
		plain := s.Volume.path("run/script.sql")
		defer func() { err = errors.Join(err, os.RemoveAll(plain)) }()
		if err := unpack(path, plain); err != nil {
			return err
		}
		path = plain
	}
	if filepath.Ext(path) != ".sql" {
		return errors.New("only .sql and .sql.gz can run: remove it")
	}
	return s.children.run(ctx, output, "/bin/sh", "-c", `exec "$@" <"$0"`, path, s.Server.client(),
		"--no-defaults", "--socket="+socket, "--user=root", "--default-character-set=utf8mb4", "--max-allowed-packet=1G", "--comments", "--database="+database)
}

func unpack(from, to string) error {
	packed, err := os.Open(from)
	if err != nil {
		return err
	}
	defer packed.Close()
	text, err := gzip.NewReader(packed)
	if err != nil {
		return err
	}
	plain, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(plain, text)
	return errors.Join(err, plain.Close())
}
