package restore

import (
	"os"
	"syscall"
	"testing"
)

func TestRootOwnsTheDirectoryMeanwhile(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	w, dir := newWorld(t), t.TempDir()
	owned := func(uid uint32, mode os.FileMode) {
		t.Helper()
		info, err := os.Stat(dir)
		w.must(err)
		if got := info.Sys().(*syscall.Stat_t).Uid; got != uid || info.Mode().Perm() != mode {
			t.Errorf("owner %d and mode %v, want %d and %v", got, info.Mode(), uid, mode)
		}
	}
	w.must(os.Chown(dir, 11, 11))
	w.must(os.Chmod(dir, 0o770))
	for _, after := range []uint32{11, 12} { // a failure, then a success
		s, err := newStage(dir)
		w.must(err)
		if after == 12 {
			w.must(os.Mkdir(s.path(dataDir+"/mysql"), 0o700))
			w.must(s.publish(12, 12))
		}
		owned(0, 0o700)
		w.must(s.close())
		owned(after, 0o770)
	}
}
