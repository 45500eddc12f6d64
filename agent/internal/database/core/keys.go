package core

import (
	"cmp"
	"context"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/atrest"
)

// Keys asks where the server keeps its encryption keys. A MySQL server without a keyring logs a warning each time.
func (c *Session) Keys(ctx context.Context) (atrest.Source, error) {
	v, err := c.Settings(ctx, "find the key file", "SHOW GLOBAL VARIABLES WHERE Variable_name IN "+
		"('datadir', 'file_key_management_filename', 'file_key_management_filekey', 'file_key_management_digest', 'file_key_management_use_pbkdf2', "+
		"'keyring_file_data', 'keyring_operations')")
	if err != nil {
		return atrest.Source{}, err
	}
	absolute := func(path string) string {
		if path == "" || filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(v["datadir"], path)
	}
	s := atrest.Source{
		File:     absolute(cmp.Or(v["file_key_management_filename"], v["keyring_file_data"])),
		Password: v["file_key_management_filekey"], Plugin: v["keyring_file_data"] != "",
		Digest: v["file_key_management_digest"], Iterations: int(v.Uint("file_key_management_use_pbkdf2")),
	}
	if path, ok := strings.CutPrefix(s.Password, "FILE:"); ok {
		s.Password = "FILE:" + absolute(path)
	}
	if s.File != "" || v["keyring_operations"] == "" { // only MySQL has that variable
		return s, nil
	}
	status, err := c.Settings(ctx, "find the keyring",
		"SELECT LOWER(STATUS_KEY) AS Variable_name, STATUS_VALUE AS Value FROM performance_schema.keyring_component_status")
	if status["component_name"] == "component_keyring_file" && status["component_status"] == "Active" {
		s.File = absolute(status["data_file"])
	}
	return s, err
}

// KeyFinder is Keys for the files that are opened while the session lasts.
func (c *Session) KeyFinder(ctx context.Context) atrest.Finder {
	return func() (atrest.Source, error) { return c.Keys(ctx) }
}

// KeysOf is Keys in a session of its own.
func KeysOf(ctx context.Context, s *Server) (atrest.Source, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*s.Cfg.StatementTimeout)
	defer cancel()
	c, err := s.Session(ctx, s.Work)
	if err != nil {
		return atrest.Source{}, err
	}
	defer c.Close()
	return c.Keys(ctx)
}
