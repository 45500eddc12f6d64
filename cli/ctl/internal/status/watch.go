package status

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/wait"
)

// watchEvery is how often status --watch asks the keepers.
const watchEvery = time.Second

// Control sequences of a terminal.
const (
	clearScreen = "\x1b[H\x1b[J"
	nextLine    = "\x1b[E" // unlike a newline, it never scrolls
	wrapOff     = "\x1b[?7l"
	wrapOn      = "\x1b[?7h"
)

// watchStatus shows the status until ctx ends. It redraws a terminal. Any other output gets the status when it changes.
func watchStatus(ctx context.Context, a *app.App, o Options) error {
	a.Printer.SuspendProgress() // a progress line would disturb the screen
	term, _ := a.Streams.LookupEnv("TERM")
	redraw := a.Streams.OutTTY && a.Printer.Format != printer.JSON && term != "dumb"
	for shown := ""; ; {
		s, err := readStatus(ctx, a, o.group)
		if ctx.Err() != nil {
			return nil // an interrupt is the normal end
		}
		if err != nil {
			return err
		}
		if now := s.outline(); redraw || now != shown {
			if err := showFrame(a, s, o.All, redraw); err != nil {
				return fmt.Errorf("write the status: %w", err)
			}
			shown = now
		}
		if !wait.Sleep(ctx, watchEvery) {
			return nil
		}
	}
}

// outline is the status without the figures that change every second.
func (s *statusAnswer) outline() string {
	var b strings.Builder
	fmt.Fprintln(&b, s.Healthy)
	for _, f := range s.Findings {
		fmt.Fprintln(&b, f.Kind, f.Severity, f.Subject)
	}
	if s.ClusterViewAnswer == nil {
		return b.String()
	}
	fmt.Fprintln(&b, s.Leader.ID)
	for _, g := range s.Groups {
		fmt.Fprintln(&b, g.Name, g.Primary, g.OpenSwitch, g.LastSwitch)
		if g.Site != nil {
			fmt.Fprintln(&b, g.Site.Role, g.Site.OtherRole)
		}
		for _, d := range g.Datasources {
			fmt.Fprintln(&b, d.Address, d.Role, d.ReadOnly, d.Replica, d.Agent)
		}
	}
	for _, p := range s.Proxies {
		fmt.Fprintln(&b, p.ID, p.Status, p.ConfVersion)
	}
	return b.String()
}

// showFrame prints one status of a watch with one write, so that a screen does not flicker.
func showFrame(a *app.App, s *statusAnswer, all, redraw bool) error {
	if a.Printer.Format == printer.JSON {
		line, err := printer.Encode(s)
		if err == nil {
			_, err = a.Streams.Out.Write(append(line, '\n'))
		}
		return err
	}
	var head, tables bytes.Buffer
	color := a.Streams.Color(a.Streams.OutTTY)
	above, below := a.Printer.Writer(&head, color), a.Printer.Writer(&tables, color)
	above.Marked(text.Weak, "%s UTC", a.Now().UTC().Format(time.DateTime))
	statusHead(above, s, all)
	statusTables(below, s, all)
	_, _ = above.Flush(), below.Flush() // a buffer takes every write
	frame := head.String() + tables.String() + "\n"
	if redraw { // tables that do not fit are cut, so that the verdict stays on the screen
		frame = clearScreen + head.String() + wrapOff + strings.ReplaceAll(tables.String(), "\n", nextLine+"\x1b[K") + wrapOn
	}
	_, err := fmt.Fprint(a.Streams.Out, frame)
	return err
}
