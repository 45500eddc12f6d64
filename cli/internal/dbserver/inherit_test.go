package dbserver

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/fit"
)

func TestPortableInitConnect(t *testing.T) {
	for text, want := range map[string]bool{
		"": true, "SET NAMES utf8mb4": true, "set @@session.time_zone='+02:00';\nSET long_query_time=0.5; ": true,
		"SET time_zone = 'UTC'": false, "CALL audit.login()": false, "SET @a=1; INSERT INTO log VALUES ()": false, "SET @a = shop.f()": false,
		"SET @a='" + strings.Repeat("x", shownLength): false,
	} {
		if portable("init_connect", text, true) != want {
			t.Errorf("%.60q: want %t", text, want)
		}
	}
}

// inherits restarts the server with the options of a primary that differs in all of them.
func (s loadSite) inherits(t *testing.T) {
	server := s.prospect(t)
	own, err := s.root.AllVariables(t.Context())
	must(t, err)
	primary := Variables{
		"init_connect": "SET @a = \"#\\\\n\";\nSET @b = 'it''s # \"'", "max_user_connections": "77", "max_connect_errors": "9999", "max_password_errors": "9",
		"default_password_lifetime": "900", "mandatory_roles": "`r`@`%`", "default_storage_engine": "MyISAM", "max_join_size": "4000000000",
		"max_binlog_cache_size": "1073741824", "max_binlog_stmt_cache_size": "1073741824", "completion_type": "CHAIN", "secure_file_priv": "/absent/",
	}
	for _, name := range fit.Inherited() {
		if other := map[string]string{"ON": "OFF", "OFF": "ON"}[own[name]]; other != "" {
			primary[name] = other
		}
	}
	primary[fit.NativePassword] = "ON" // MySQL 8.0 cannot turn it off
	in, err := server.Inherit(t.Context(), s.root, primary)
	must(t, err)
	if !slices.Equal(in.Left, []string{"max_connect_errors", "secure_file_priv"}) {
		t.Errorf("it keeps its own %v", in.Left)
	}
	must(t, server.WriteInherited(in.Values))
	must(t, server.WriteInherited(map[string]string{"max_user_connections": "77"}))
	must(t, os.WriteFile(s.SettingsFile(), []byte("!includedir "+server.Process.OptionDir+"\n"), 0o600))
	s.Kill()
	must(t, s.Start(t.Context()))
	now, err := s.root.AllVariables(t.Context())
	must(t, err)
	for name, want := range primary {
		if has, known := now[name]; known && (has == want) == slices.Contains(in.Left, name) {
			t.Errorf("%s is %q, and the primary has %q", name, has, want)
		}
	}
}

// prospect is the server as setup finds it.
func (s loadSite) prospect(t *testing.T) *Server {
	f, err := s.root.Inspect(t.Context())
	must(t, err)
	return &Server{Found: f, IP: "127.0.0.1", Process: Process{OptionDir: t.TempDir(), GID: os.Getgid()}}
}
