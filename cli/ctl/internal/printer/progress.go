package printer

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
)

// Delay before the progress line appears, and its redraw interval.
const (
	ProgressAfter = 500 * time.Millisecond
	ProgressEvery = 250 * time.Millisecond
)

// Progress draws a progress line on stderr, if stderr is a terminal. done erases the line and may be called twice.
func (p *Printer) Progress(format string, args ...any) (done func()) {
	if !p.streams.ErrTTY || p.busy {
		return func() {} // no terminal, or an outer operation shows progress
	}
	p.busy = true
	what := text.Printable(fmt.Sprintf(format, args...), false)
	quit := make(chan struct{})
	var drawer sync.WaitGroup
	drawer.Go(func() { draw(p.streams.Err, what, quit) })
	return sync.OnceFunc(func() {
		close(quit)
		drawer.Wait()
		p.busy = false
	})
}

// draw redraws one line until quit.
func draw(w io.Writer, what string, quit <-chan struct{}) {
	started := time.Now()
	timer := time.NewTimer(ProgressAfter)
	defer timer.Stop()
	drawn := false
	for {
		select {
		case <-quit:
			if drawn {
				fmt.Fprint(w, "\r\x1b[K")
			}
			return
		case <-timer.C:
			fmt.Fprintf(w, "\r\x1b[K%s … %.0f s", what, time.Since(started).Seconds())
			drawn = true
			timer.Reset(ProgressEvery)
		}
	}
}

// SuspendProgress keeps Progress from drawing until resume is called, for a command that draws on the terminal itself.
func (p *Printer) SuspendProgress() (resume func()) {
	p.busy = true
	return func() { p.busy = false }
}
