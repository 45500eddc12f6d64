package backup

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/mysql"
)

// holder returns a host with the rig's storage, and the host's log.
func (r *rig) holder() (*host, *strings.Builder) {
	log := new(strings.Builder)
	return &host{Config: Config{Storage: r.Store, Logger: hclog.New(&hclog.LoggerOptions{Output: log})}, metrics: newMetrics(nil)}, log
}

// holdBeforeLast holds the rig's file, whose last transaction counts as errant.
func (r *rig) holdBeforeLast(h *host) error {
	kept, err := mysql.ParseGTIDState(r.segments[len(r.segments)-1].Before)
	if err != nil {
		return err
	}
	return h.hold(r.Context(), []string{r.file.Name()}, kept)
}

func TestHeldFileIsArchivedWithoutTheErrantTransaction(t *testing.T) {
	r := newRig(t)
	h, log := r.holder()
	dir := filepath.Dir(r.file.Name())
	r.Group = "held"
	r.is(r.holdBeforeLast(h), nil)
	if left, err := h.archiveHeld(t.Context(), r.uploader, dir); !left || err != nil {
		t.Fatalf("before the reset: left %v, %v", left, err)
	}
	r.stock(0)
	r.is(os.Remove(r.file.Name()), nil)

	obstacle := filepath.Join(r.Store.String(), r.Group)
	r.is(os.WriteFile(obstacle, nil, 0o600), nil)
	if left, err := h.archiveHeld(t.Context(), r.uploader, dir); !left || err == nil || !h.behind.Load() {
		t.Fatalf("with a broken storage: left %v, behind %v, %v", left, h.behind.Load(), err)
	}
	r.is(os.Remove(obstacle), nil)
	if left, err := h.archiveHeld(t.Context(), r.uploader, dir); left || err != nil || h.behind.Load() {
		t.Fatalf("left %v, behind %v, %v", left, h.behind.Load(), err)
	}
	r.is(os.Remove(dir), nil) // no link is left
	if got, want := r.stock(1)[0].After, r.segments[len(r.segments)-1].Before; got != want || strings.Contains(log.String(), "gap") {
		t.Errorf("archived up to %s, want %s: %s", got, want, log)
	}
}

func TestResetNeedsNoWriteAccess(t *testing.T) {
	r := newRig(t)
	h, log := r.holder()
	dir := filepath.Dir(r.file.Name())
	r.is(os.Chmod(dir, 0o555), nil)
	defer os.Chmod(dir, 0o700)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	r.is(unix.Setfsuid(65534), nil) // root may write anywhere
	defer unix.Setfsuid(os.Geteuid())
	if os.Mkdir(filepath.Join(dir, "probe"), 0o700) == nil {
		t.Skip("this user cannot give up write access")
	}
	r.is(r.holdBeforeLast(h), nil)
	if !strings.Contains(log.String(), "may not keep the binary logs") {
		t.Errorf("no gap is reported: %s", log)
	}
}
