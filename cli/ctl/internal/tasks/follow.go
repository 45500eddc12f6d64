package tasks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// MaxSilence is how long zeroctl follows work while no keeper answers.
	MaxSilence = 2 * time.Minute

	lookEvery = 200 * time.Millisecond
	// waitsAfter hides the short waits that every step has, and waitsEvery keeps a wait with running figures from filling a log.
	waitsAfter, waitsEvery = time.Second, 10 * time.Second
	lineWidth              = 79 // a line that wraps cannot be redrawn
)

// ErrLeft means that the context ended before the work.
var ErrLeft = errors.New("`zeroctl work` shows how it goes on")

// Await shows work on stderr, and reads it again until it has ended. It outlasts elections.
func Await(ctx context.Context, a *app.App, item work.Item, read func(context.Context) (work.Item, error)) error {
	d := display{a: a, quiet: time.Now().Add(waitsAfter)}
	if a.Streams.ErrTTY {
		defer a.Printer.SuspendProgress()()
	}
	for heard, pause := time.Now(), time.Duration(0); item.Running(); pause = lookEvery {
		d.show(item)
		awake := wait.Sleep(ctx, pause)
		d.erase() // read may print
		if !awake {
			return fmt.Errorf("%w; %w", ctx.Err(), ErrLeft)
		}
		switch now, err := read(ctx); {
		case err == nil:
			item, heard = now, time.Now()
		case ctx.Err() != nil:
		case !exit.Transient(err) || time.Since(heard) > MaxSilence:
			return err
		default:
			item.Waits = []string{"the keepers do not answer: " + printer.PlainWords(err.Error())}
		}
	}
	return nil
}

// display prints a line for each step, and for each wait that lasts. A terminal also gets the running figures, which it redraws.
type display struct {
	a     *app.App
	step  string
	waits []string
	quiet time.Time // until then no wait is printed
	drawn bool
}

func (d *display) show(item work.Item) {
	if item.Step != d.step {
		d.step, d.waits, d.quiet = item.Step, nil, time.Now().Add(waitsAfter)
		d.line(work.Item{Step: item.Step, Progress: item.Progress}.Line())
	}
	if !slices.Equal(item.Waits, d.waits) && time.Now().After(d.quiet) {
		d.waits, d.quiet = item.Waits, time.Now().Add(waitsEvery)
		for _, what := range item.Waits {
			d.line("waiting: " + what)
		}
	}
	if d.a.Streams.ErrTTY {
		fmt.Fprint(d.a.Streams.Err, erase, clip.Head(d.a.Printer.Line(item.Line()), lineWidth))
		d.drawn = true
	}
}

func (d *display) line(text string) {
	if text != "" && (d.a.Streams.ErrTTY || d.a.Printer.Format != printer.JSON) {
		fmt.Fprintln(d.a.Streams.Err, d.a.Printer.Line(text))
	}
}

const erase = "\r\x1b[K"

func (d *display) erase() {
	if d.drawn {
		fmt.Fprint(d.a.Streams.Err, erase)
	}
	d.drawn = false
}
