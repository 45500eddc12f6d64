package core

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// RelayFiles returns the paths of a replica's relay log, oldest first. It needs the server's socket, because a server on
// another host could have the same paths.
func (s *Server) RelayFiles(ctx context.Context, c *Session) ([]string, error) {
	if s.Cfg.Socket == "" {
		return nil, fmt.Errorf("the agent has no unix socket of %s, and does not know its files", s.Cfg.Address)
	}
	r, err := c.Replica(ctx)
	if err != nil {
		return nil, err
	}
	v, err := c.One(ctx, "read relay_log_index", "SELECT @@global.datadir AS dir, @@global.relay_log_index AS list")
	if err != nil {
		return nil, err
	}
	absolute := func(path string) string {
		if filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(v["dir"], path)
	}
	index := v["list"]
	if index == "" { // MariaDB names none unless relay_log is set
		index = strings.TrimSuffix(r.RelayFile, filepath.Ext(r.RelayFile)) + ".index"
	}
	list, err := os.ReadFile(absolute(index))
	if err != nil {
		return nil, err
	}
	var files []string
	for line := range strings.Lines(string(list)) {
		files = append(files, absolute(strings.TrimSuffix(line, "\n")))
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s lists no relay log", absolute(index))
	}
	return files, nil
}
