package main

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster"
)

func TestResetMakesANewMember(t *testing.T) {
	data, command := filepath.Join(t.TempDir(), "k1"), (*options).resetCommand
	var ids []string
	for range 2 {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		cfg := cluster.DefaultConfig()
		cfg.Name, cfg.DataDir, cfg.Listener, cfg.Advertise, cfg.BootstrapExpect, cfg.DiskReserve = "k1", data, listener, listener.Addr().String(), 1, 0
		cfg.Logger = hclog.NewNullLogger()
		node, err := cluster.Open(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, node.ID())
		if _, err := run(t, data, command); err == nil || !strings.Contains(err.Error(), "stop it first") {
			t.Errorf("a keeper that runs: %v", err)
		}
		if err := node.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := run(t, data, command, "raft.db"); err == nil {
			t.Error("the log was set aside alone")
		}
		if text, err := run(t, data, command); err != nil {
			t.Fatal(text, err)
		}
	}
	if ids[0] == ids[1] {
		t.Errorf("the keeper is still the member %s", ids[0])
	}
}
