package durable

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestVolumeUnits(t *testing.T) {
	for stat, want := range map[syscall.Statfs_t]Volume{
		{Bsize: 512, Blocks: 10, Bfree: 4, Bavail: 2, Files: 9, Ffree: 3}: {Total: 5120, Free: 1024, FreeFiles: 3},
		{Flags: syscall.MS_RDONLY}: {FreeFiles: math.MaxUint64, ReadOnly: true},
	} {
		if got := volumeFrom(&stat); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestVolumeOfADeletedFile(t *testing.T) {
	f, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if v, err := VolumeOf(f.Name()); err != nil || v.Free <= 0 || v.Free > v.Total || v.ReadOnly {
		t.Errorf("by its path: %+v, %v", v, err)
	}
	if err := os.Remove(f.Name()); err != nil {
		t.Fatal(err)
	}
	if _, err := VolumeOf(f.Name()); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), f.Name()) {
		t.Errorf("by its lost path: %v", err)
	}
	if v, err := VolumeOfFile(f.Fd()); err != nil || v.Free <= 0 {
		t.Errorf("by its descriptor: %+v, %v", v, err)
	}
}

func TestReservedBlocksAreNeitherUsedNorFree(t *testing.T) {
	got := usageFrom(&syscall.Statfs_t{Bsize: 512, Blocks: 10, Bfree: 4, Bavail: 2, Files: 9, Ffree: 3})
	if want := (Usage{UsedBytes: 3072, FreeBytes: 1024, UsedInodes: 6, FreeInodes: 3}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
