package tasks

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/wait"
)

// FollowRewind updates a rewind until it ends. A terminal gets one line that changes, and a log gets a line for each phase.
func FollowRewind(ctx context.Context, a *app.App, rewind *api.Rewind) error {
	const erase = "\r\x1b[K"
	if a.Streams.ErrTTY {
		defer a.Printer.SuspendProgress()()
		defer fmt.Fprint(a.Streams.Err, erase)
	}
	for shown, heard := "", time.Now(); rewind.Open; {
		line, phase := RewindProgress(*rewind)
		line = a.Printer.Line(line)
		switch {
		case a.Streams.ErrTTY && phase == shown:
			fmt.Fprint(a.Streams.Err, erase, clip.Head(line, 79))
		case a.Streams.ErrTTY:
			fmt.Fprint(a.Streams.Err, erase, line, "\n")
		case phase != shown && a.Printer.Format != printer.JSON:
			fmt.Fprintln(a.Streams.Err, line)
		}
		shown = phase
		if !wait.Sleep(ctx, printer.ProgressEvery) {
			return ctx.Err()
		}
		var now api.Rewind
		switch err := a.Conn.Read(ctx, api.RewindShow, api.RewindRef{HostGroup: rewind.HostGroup}, &now); {
		case err == nil && now.ID != rewind.ID:
			return fmt.Errorf("rewind %s has taken its place", now.ID)
		case err == nil:
			*rewind, heard = now, time.Now()
		case !exit.Transient(err) || time.Since(heard) > MaxSilence:
			return err
		}
	}
	return nil
}

// RewindProgress shows an open rewind in one line. phase is the part of it that has no running figures.
func RewindProgress(r api.Rewind) (line, phase string) {
	state, work := r.State, r.Progress
	if r.Committed && r.WritesOpen {
		state += " (the primary is writable)"
	}
	for _, s := range r.Replicas {
		if s.Clone != nil {
			state, work = state+": clone of "+s.Address, s.Clone
		}
	}
	if work != nil && slices.Contains([]string{api.RewindRestored, api.RewindSwapped}, work.Phase) { // of an earlier state
		work = nil
	}
	if work != nil && work.Error == "" && (r.Waits == "" || work != r.Progress) {
		line = ProgressText(api.Task{TaskReport: *work})
		if work.Phase == state {
			return line, state
		}
		return state + ": " + line, state + work.Phase
	}
	line = strings.TrimSuffix(state+": "+r.Waits, ": ")
	for _, s := range r.Replicas {
		if s.Waits != "" && !r.WritesOpen && r.State == "rebuilding" {
			line += "; " + s.Waits
		}
	}
	return line, line
}
