package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/fsm"
)

func TestValidateDisk(t *testing.T) {
	valid := func() *options {
		o := new(options)
		o.app()
		o.name, o.data, o.expect = "k1", "d", 1
		return o
	}
	if err := valid().validate(); err != nil {
		t.Fatalf("the defaults: %v", err)
	}
	o := valid()
	o.diskTimeout = time.Second
	if err := o.validate(); err == nil || !strings.Contains(err.Error(), "--disk-timeout") {
		t.Errorf("a disk timeout of two elections: %v", err)
	}
}

func TestValidateMonitoring(t *testing.T) {
	for flag, spoil := range map[string]func(*monitoring){
		"--monitor-feed":        func(m *monitoring) { m.Feed = -time.Second },
		"--history-max-age":     func(m *monitoring) { m.History.MaxAge = 0 },
		"--history-max-size":    func(m *monitoring) { m.historySize = 0 },
		"--zabbix-max-frame":    func(m *monitoring) { m.maxFrame = 64 },
		"--monitor-secrets-dir": func(m *monitoring) { m.Exchange.SecretsDir = filepath.Join(t.TempDir(), "none") },
		"--remote-write-url":    func(m *monitoring) { m.RemoteWrite.URL = "no url" },
	} {
		var m monitoring
		m.flags()
		spoil(&m)
		if err := m.validate(); err == nil || !strings.Contains(err.Error(), flag) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}

// A process whose disk hangs closes its port, and exits even if what serves, or
// the log, does not come back.
func TestAbandon(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	codes := make(chan int, 1)
	v := processEnd{exit: func(code int) { codes <- code }}
	ctx, cancel := context.WithCancel(t.Context())
	var servers sync.WaitGroup
	forever := make(chan struct{})
	servers.Go(func() { <-forever })
	defer close(forever)
	start := time.Now()
	v.abandon(listener, cancel, &servers)
	if ctx.Err() == nil || time.Since(start) > 2*hungGrace {
		t.Errorf("still serving after %v", time.Since(start))
	}
	if c, err := net.Dial("tcp", listener.Addr().String()); err == nil {
		_ = c.Close()
		t.Error("the port is still open")
	}
	if code := v.code(1); code != exitDiskHung {
		t.Errorf("exit code %d", code)
	}
	select {
	case code := <-codes:
		if code != exitDiskHung {
			t.Errorf("exits with %d", code)
		}
	case <-time.After(5 * hungGrace):
		t.Error("does not exit")
	}
}

// run runs one of the keeper's commands.
func run(t *testing.T, data string, command func(*options) *cobra.Command, args ...string) (string, error) {
	t.Helper()
	o := &options{data: data, listen: "127.0.0.1:1"}
	cmd := command(o)
	var out bytes.Buffer
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.SetArgs(args)
	err := cmd.ExecuteContext(t.Context())
	return out.String(), err
}

func TestOfflineCommands(t *testing.T) {
	inspect := func(o *options) *cobra.Command { return o.inspectCommand() }
	mend := func(o *options) *cobra.Command { return o.recoverCommand() }
	data := filepath.Join(t.TempDir(), "k1")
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
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := node.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
	saved := filepath.Join(t.TempDir(), "saved")
	var snapshot bytes.Buffer
	if _, err := node.State().WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.WriteFile(saved, snapshot.Bytes(), 0o600), os.WriteFile(saved+".cut", snapshot.Bytes()[:snapshot.Len()/2], 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, err := node.Propose(ctx, fsm.Header{}, &fsm.PutSection{ID: "a", Section: "s", Data: []byte("1")}); err != nil {
		t.Fatal(err)
	}
	if _, err := run(t, data, inspect); !errors.Is(err, cluster.ErrInUse) {
		t.Errorf("inspecting a keeper that runs: %v", err)
	}
	if err := node.Close(ctx); err != nil {
		t.Fatal(err)
	}

	text, err := run(t, data, inspect)
	if err != nil || !strings.Contains(text, "member     "+node.ID()) || !strings.Contains(text, "epoch 0") || strings.Contains(text, "PROBLEM") {
		t.Errorf("%v\n%s", err, text)
	}
	text, err = run(t, data, inspect, "--json")
	var in cluster.Inspection
	if err != nil || json.Unmarshal([]byte(text), &in) != nil || in.MemberID != node.ID() || in.StateHash == "" {
		t.Errorf("%v\n%s", err, text)
	}

	tests := []struct {
		name string
		args []string
		want string // in output or error
		ok   bool
	}{
		{"neither", nil, "one of --skip", false},
		{"both", []string{"--alone", "--skip", "3"}, "one of --skip", false},
		{"skip what halts nobody", []string{"--skip", "3", "--yes"}, "nothing in this keeper's log halts it", false},
		{"skip what is not there", []string{"--skip", "3000"}, "not in this keeper's log", false},
		{"alone, asked", []string{"--alone"}, "run it again with --yes", true},
		{"alone", []string{"--alone", "--yes"}, "raises the cluster epoch to 1", true},
		{"half a snapshot", []string{"--snapshot", saved + ".cut", "--yes"}, "no usable snapshot", false},
		{"snapshot, asked", []string{"--snapshot", saved}, "this keeper's own state", true},
		{"snapshot", []string{"--snapshot", saved, "--yes"}, "raises the cluster epoch to 1", true},
	}
	for _, test := range tests {
		out, err := run(t, data, mend, test.args...)
		if (err == nil) != test.ok {
			t.Errorf("%s: %v", test.name, err)
		}
		if err != nil {
			out += err.Error()
		}
		if !strings.Contains(out, test.want) {
			t.Errorf("%s: %s", test.name, out)
		}
	}
	if text, err = run(t, data, inspect); err != nil || !strings.Contains(text, "epoch 1") {
		t.Errorf("after it: %v\n%s", err, text)
	}
	for _, command := range []func(*options) *cobra.Command{inspect, mend} {
		if _, err := run(t, "", command, "--help=false"); !errors.Is(err, errNoData) {
			t.Errorf("without --data: %v", err)
		}
	}
}
