package rehearsal

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestVolumes(t *testing.T) {
	dir := t.TempDir()
	if err := unix.Mount("rehearsal", dir, "tmpfs", 0, "size=1m,mode=755"); err != nil {
		t.Skipf("NOT TESTED: mounting needs root: %v", err)
	}
	t.Cleanup(func() { must(t, unix.Unmount(dir, 0)) })
	r := New(Config{Dir: dir})
	want := func(agent, server string) {
		t.Helper()
		own, _ := r.tryFiles(t.Context())
		theirs, err := serverDirectories(os.Getpid(), []string{dir})
		must(t, err)
		if len(own) != min(1, len(agent)) || len(theirs) != min(1, len(server)) ||
			agent != "" && (!strings.Contains(own[0].Text, agent) || !strings.Contains(theirs[0].Text, server)) {
			t.Errorf("found %+v and %+v, want %q and %q", own, theirs, agent, server)
		}
	}
	want("", "")
	if fault, err := directoryFault(dir, 999); err != nil || !strings.Contains(fault, "not writable") {
		t.Errorf("another user's directory: %q, %v", fault, err)
	}
	if err := replaceable(dir); err == nil || !strings.Contains(err.Error(), "mount point") {
		t.Errorf("replacing a mount point: %v", err)
	}
	filler := filepath.Join(dir, "filler")
	must(t, os.WriteFile(filler, make([]byte, 1<<20), 0o600))
	want("no space left", "MiB free")
	must(t, os.Remove(filler))
	want("", "")
	must(t, unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	want("read-only", "read-only")
}

func TestSmallReplicationPackets(t *testing.T) {
	for value, want := range map[string]int{"1073741824": 0, "1048576": 1} {
		if found := wrongSettings(finding.SettingRisky, mysql.Readiness{Variables: map[string]string{"slave_max_allowed_packet": value}}); len(found) != want {
			t.Errorf("%s bytes: %+v", value, found)
		}
	}
}

func TestFewConnections(t *testing.T) {
	for open, want := range map[uint64]int{148: 0, 149: 1} {
		if found := fewConnections(mysql.Readiness{Variables: map[string]string{maxConnections: "151"}, Connections: open}, 3); len(found) != want {
			t.Errorf("%d of 151 connections: %+v", open, found)
		}
	}
}
