package main

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/fsm"
)

// savedState returns a snapshot with a host group and a section, from a later term than a new keeper reaches.
func savedState(t *testing.T) []byte {
	machine := fsm.New()
	config := &fsm.PublishConfig{Cluster: "shop", ConfigID: "1.0.0", Content: []byte("text"), Groups: []fsm.GroupSpec{{Name: "orders", Datasources: []string{"db:3306"}}}}
	for i, c := range []fsm.Command{&fsm.InitCluster{ClusterID: "former"}, config, &fsm.PutSection{ID: "a", Section: "s", Data: []byte("1")}} {
		entry, err := fsm.Encode(fsm.Header{}, c)
		if err == nil {
			_, err = machine.ApplyAll(uint64(100+i), 50, entry)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	var saved bytes.Buffer
	if _, err := machine.State().WriteTo(&saved); err != nil {
		t.Fatal(err)
	}
	return saved.Bytes()
}

func restoreFrom(t *testing.T, o *options, snapshot []byte) error {
	file := filepath.Join(t.TempDir(), "zero.snap")
	if err := os.WriteFile(file, snapshot, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := o.restoreCommand()
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.SetOut(t.Output())
	cmd.SetArgs([]string{"--snapshot", file})
	return cmd.ExecuteContext(t.Context())
}

func TestRestore(t *testing.T) {
	for _, logStore := range []string{cluster.LogBolt, cluster.LogWAL} {
		t.Run(logStore, func(t *testing.T) {
			t.Parallel()
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			cfg := cluster.DefaultConfig()
			cfg.Name, cfg.DataDir, cfg.LogStore, cfg.DiskReserve = "k1", filepath.Join(t.TempDir(), "new"), logStore, 0
			cfg.Listener, cfg.Advertise, cfg.BootstrapExpect, cfg.Logger = listener, listener.Addr().String(), 1, hclog.NewNullLogger()
			if err := restoreFrom(t, &options{name: cfg.Name, data: cfg.DataDir, listen: cfg.Advertise, logStore: logStore}, savedState(t)); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			node, err := cluster.Open(ctx, cfg)
			if err != nil {
				t.Fatal(err)
			}
			if !fsm.Suspended(node.State()) {
				t.Error("the keeper has started without the suspension")
			}
			if err = node.WaitReady(ctx); err == nil {
				_, err = node.Propose(ctx, fsm.Header{}, &fsm.PutSection{ID: "b", Section: "s"})
			}
			state := node.State()
			if err := errors.Join(err, node.Close(ctx)); err != nil {
				t.Fatal(err)
			}
			if state.Section("a", "s") == nil || state.Epoch() != 1 || state.ClusterID() == "former" || state.Term() <= 50 {
				t.Errorf("cluster %s, epoch %d, term %d, %d sections", state.ClusterID(), state.Epoch(), state.Term(), state.SectionCount())
			}
		})
	}
}

func TestRestoreRefuses(t *testing.T) {
	saved := savedState(t)
	flipped := slices.Clone(saved)
	flipped[len(flipped)-1] ^= 1
	for want, snapshot := range map[string][]byte{
		"no snapshot of format": []byte("cluster: shop"), "no usable snapshot": saved[:len(saved)/2],
		"checksum": flipped, "other data follows": slices.Concat(saved, saved), "is not empty: it has precious": saved,
	} {
		data := t.TempDir()
		if err := os.WriteFile(filepath.Join(data, "precious"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		err := restoreFrom(t, &options{name: "k1", data: data, listen: "127.0.0.1:1"}, snapshot)
		if left, _ := os.ReadDir(data); err == nil || !strings.Contains(err.Error(), want) || len(left) != 1 {
			t.Errorf("want an error with %q, and one file: %v, %v", want, err, left)
		}
	}
}
