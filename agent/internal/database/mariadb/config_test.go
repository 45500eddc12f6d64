package mariadb

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestConfigValidate(t *testing.T) {
	secret := func() (string, error) { return "x", nil }
	good := core.Config{Address: "10.0.0.1:3306", User: "u", Password: secret}
	tests := []struct {
		name   string
		change func(*core.Config)
		want   string // part of the error; empty: none
	}{
		{"minimal", func(*core.Config) {}, ""},
		{"ipv6", func(c *core.Config) { c.Address = "[::1]:3306" }, ""},
		{"no address", func(c *core.Config) { c.Address = "" }, "address"},
		{"no port", func(c *core.Config) { c.Address = "db1" }, "address"},
		{"port 0", func(c *core.Config) { c.Address = "db1:0" }, "port"},
		{"no host", func(c *core.Config) { c.Address = ":3306" }, "no host"},
		{"no user", func(c *core.Config) { c.User = "" }, "user"},
		{"no password", func(c *core.Config) { c.Password = nil }, "password"},
		{"half an account", func(c *core.Config) { c.ReplicationUser = "r" }, "both or neither"},
		{"one account for both", func(c *core.Config) { c.ReplicationUser, c.ReplicationPassword = "u", secret }, "own"},
		{"TLS settings without TLS", func(c *core.Config) { c.ReplicationTLS.CA = "/ca" }, "TLS"},
		{"no time", func(c *core.Config) { c.StatementTimeout = time.Millisecond }, "timeout"},
		{"all the time", func(c *core.Config) { c.StatementTimeout = time.Hour }, "timeout"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := good
			tt.change(&c)
			err := c.Validate()
			if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
				t.Errorf("%v", err)
			}
			if s, nerr := core.New(c, nil); (nerr == nil) != (err == nil) {
				t.Errorf("New disagrees: %v", nerr)
			} else if s != nil {
				if s.Cfg.StatementTimeout != core.DefaultStatementTimeout {
					t.Errorf("statement timeout %s", s.Cfg.StatementTimeout)
				}
				s.Close()
			}
		})
	}
}
