package crashes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	killNote = ".kill"
	// byZero begins the exit of a server that zero has killed. zeroagent supervise words its own kills so.
	byZero = "SIGKILL, by zero"
	// longestDeath is how long a killed process may stay, as on a disk that hangs.
	longestDeath = 10 * time.Minute
	// lateNote is how much later than a record the note of its kill may be written.
	lateNote = time.Second
	// maxWriting bounds the notes that wait for a disk that hangs.
	maxWriting = 16
)

var writing atomic.Int32

// Kill is one of zero's own kills of the server. The server's parent sees only the signal.
type Kill struct {
	Dir      Dir // empty: nothing is noted
	Why      string
	Patience time.Duration // for the note, which is finished in the background after that
	Log      hclog.Logger
}

// Do calls kill, and returns its error. The note comes afterwards, because a disk that hangs must not delay a fence.
func (k Kill) Do(kill func() error) error {
	began := time.Now()
	err := kill()
	if signalled := err == nil || errors.Is(err, context.DeadlineExceeded); !signalled || k.Dir == "" {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- k.Dir.noteKill(began, k.Why) }()
	var unnoted error
	select {
	case unnoted = <-done:
	case <-time.After(k.Patience):
		unnoted = fmt.Errorf("its note is not in %s after %s", k.Dir, k.Patience)
	}
	if unnoted != nil {
		k.Log.Warn("the server's end may be reported as a crash", "error", unnoted)
	}
	return err
}

// noteKill leaves at least an empty file on a full disk.
func (d Dir) noteKill(at time.Time, why string) error {
	defer writing.Add(-1)
	if writing.Add(1) > maxWriting {
		return fmt.Errorf("earlier notes still wait for the disk of %s", d)
	}
	if err := os.Mkdir(d.path(""), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	written := os.WriteFile(d.path(fmt.Sprint(at.UnixNano(), killNote)), []byte(why), 0o600)
	notes, err := d.files(killNote)
	for _, old := range notes[:max(len(notes)-4*kept, 0)] { // a kill may be repeated, or never get a record
		err = errors.Join(err, os.RemoveAll(old.path))
	}
	return errors.Join(written, err)
}

// explain gives a record the notes since the previous record, and names zero in its exit if the last of them fits.
func (r *record) explain(notes []file) {
	r.notes = notes
	if len(notes) == 0 || !r.mayBeKill() {
		return
	}
	last := notes[len(notes)-1]
	if r.Time.Sub(last.time) > longestDeath {
		return
	}
	switch why, err := os.ReadFile(last.path); {
	case err != nil:
		r.Exit = byZero + ": the reason is unreadable: " + err.Error()
	case len(why) == 0:
		r.Exit = byZero
	default:
		r.Exit = byZero + ": " + string(why)
	}
}

// mayBeKill reports whether nobody is known to have sent the signal.
func (r *record) mayBeKill() bool { return r.Exit == "SIGKILL" }

func (r *record) killedByZero() bool { return strings.HasPrefix(r.Exit, byZero) }
