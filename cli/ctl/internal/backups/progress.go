//go:build linux && !portable

package backups

import (
	"fmt"
	"io"
	"time"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
)

const (
	// progressLineEvery is the pause between two lines of progress in a log.
	progressLineEvery = 30 * time.Second
	progressWidth     = 79 // a line that wraps cannot be redrawn
)

// restoreDisplay shows a restore's phases, progress and waits. A terminal gets one line that is redrawn.
type restoreDisplay struct {
	to       io.Writer
	terminal bool
	drawn    bool
	waiting  bool
	printed  time.Time
}

// displayRestore shows the progress of r on stderr. Call done before any other output.
func displayRestore(a *app.App, r *restore.Request) (done func()) {
	d := &restoreDisplay{to: a.Streams.Err, terminal: a.Streams.ErrTTY}
	r.Phase, r.Progress = d.line, d.show
	return d.erase
}

func (d *restoreDisplay) show(p restore.Progress) {
	waiting, stale := p.Waiting != "", time.Since(d.printed) >= progressLineEvery
	switch {
	case waiting && (!d.waiting || stale), !waiting && !d.waiting && !d.terminal && stale:
		d.line(p.String())
	case !waiting && d.waiting:
		d.line("the repository answers again")
	case !waiting && d.terminal && time.Since(d.printed) >= printer.ProgressAfter:
		p.Phase = fmt.Sprintf("  %.0f s", time.Since(d.printed).Seconds())
		fmt.Fprintf(d.to, "\r\x1b[K%.*s", progressWidth, p)
		d.drawn = true
	}
	d.waiting = waiting
}

func (d *restoreDisplay) line(message string) {
	d.erase()
	fmt.Fprintln(d.to, text.Printable(message, false))
	d.printed = time.Now()
}

func (d *restoreDisplay) erase() {
	if d.drawn {
		fmt.Fprint(d.to, "\r\x1b[K")
	}
	d.drawn = false
}
