package auth

import (
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// lookEvery is the minimum time between two checks of the files.
const lookEvery = time.Second

// reloader decides when files are read again. Its mutex also guards what was read from them.
type reloader struct {
	mu     sync.Mutex
	looked time.Time
	seen   []time.Time // when the files in use were changed last
	broken string      // the last read error that was logged
}

// load calls read, and remembers the files' times if it succeeds.
func (r *reloader) load(read func() error, files ...string) error {
	seen := stamps(files)
	if err := read(); err != nil {
		return err
	}
	r.seen, r.broken = seen, ""
	return nil
}

// reload calls read if a file has changed. It logs each error once, and reports whether read succeeded.
func (r *reloader) reload(log hclog.Logger, read func() error, files ...string) bool {
	now := time.Now()
	if now.Sub(r.looked) < lookEvery {
		return false
	}
	r.looked = now
	if slices.EqualFunc(stamps(files), r.seen, time.Time.Equal) {
		return false
	}
	err := r.load(read, files...)
	if err != nil && err.Error() != r.broken {
		r.broken = err.Error()
		log.Error("the certificate was changed and cannot be used: the former one stays", "error", err)
	}
	return err == nil
}

// stamps returns the files' modification times. A missing file has the zero time, and reading it gives the cause.
func stamps(files []string) []time.Time {
	times := make([]time.Time, len(files))
	for i, name := range files {
		if info, err := os.Stat(name); err == nil {
			times[i] = info.ModTime()
		}
	}
	return times
}
