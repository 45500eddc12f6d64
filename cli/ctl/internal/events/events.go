package events

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// lastEvents is how many events the table shows if no flag gives a range.
	lastEvents = 50
	// eventsEvery is the pause between two requests of --follow.
	eventsEvery = 500 * time.Millisecond
)

// eventReader is one run of "zeroctl events".
type eventReader struct {
	*app.App
	request    api.EventListRequest
	follow     bool
	cursorFile string

	saved  string // the cursor in cursorFile
	headed bool   // the table's header was printed
}

// Command is "zeroctl events".
func Command(a *app.App) *cobra.Command {
	e := &eventReader{App: a}
	cmd := &cobra.Command{
		Use: "events", Short: "Show what happened: changes and who made them, findings and crashes", Args: cobra.NoArgs,
		Long: `Prints the keepers' audit log, oldest first. The table shows the last 50 events unless a
flag gives a range. A name with "?" is only claimed: no certificate has proved it.
Below a crash, an operator also sees the last lines of the server's error log.

With -o json each line is one event, from the start of the log, and errors go to stderr.
A line of the kind "dropped" says that the log's bound has removed events of the range.
--follow goes on until it is interrupted, and outlasts a change of leader or an outage.`,
		Example: `  zeroctl events
  zeroctl events --since 12h --kind finding,crash
  zeroctl events --by anna --since 24h
  zeroctl events --subject hostGroup=orders --kind change
  zeroctl events -o json --follow --cursor-file events.cursor >> events.log`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			r := &e.request
			switch ranged := cmd.Flags().Changed("last") || r.After != "" || e.cursorFile != "" || !r.Since.IsZero(); {
			case r.Last < 0:
				return exit.Usagef("--last %d: want 0 or more", r.Last)
			case r.After != "" && e.cursorFile != "":
				return exit.Usagef("give --after or --cursor-file, not both")
			case !ranged && a.Printer.Format != printer.JSON:
				r.Last = lastEvents
			}
			err := e.run(cmd.Context())
			if err != nil && a.Printer.Format == printer.JSON { // a log shipper reads only events
				printer.Complain(a.Streams.Err, err)
				return &printer.ShownError{Err: err}
			}
			return err
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&e.request.By, "by", "", "only events of this `name` or role; zero: the keepers' own decisions")
	flags.StringSliceVar(&e.request.Kinds, "kind", nil, "only these `kinds`: change, finding, crash, routine, refusal, sections")
	flags.StringVar(&e.request.Request, "request", "", "only this `request`, such as SwitchStart")
	flags.StringVar(&e.request.Subject, "subject", "", "only subjects that contain this `text`")
	flags.StringVar(&e.request.Outcome, "outcome", "", "only this `outcome`, such as refused")
	flags.Func("since", "begin at this `time`, or this long ago", command.TimeSetter(a, &e.request.Since))
	flags.IntVar(&e.request.Last, "last", 0, "begin this many events before the end; 0: all")
	flags.StringVar(&e.request.After, "after", "", "begin after the event with this `cursor`")
	flags.StringVar(&e.cursorFile, "cursor-file", "", "begin after the cursor in this `file`, and keep the file current")
	flags.BoolVarP(&e.follow, "follow", "f", false, "wait for further events")
	cmd.AddCommand(startCommand(a))
	return command.ConsistencyFlag(a, cmd)
}

func startCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use: "start", Short: "Start the audit log of an upgraded fleet without mTLS", Args: cobra.NoArgs,
		Long: `Starts the audit log, which needs feature level 11 of every keeper. Afterwards no keeper can
go back to an older program. A new fleet, or one with join files, has started its log already.`,
		Example: "  zeroctl events start",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.Conn.Write(cmd.Context(), 0, api.EventStart, struct{}{}, nil); err != nil {
				return err
			}
			return a.Printer.Answer(printer.Output{JSON: map[string]bool{"started": true}, Text: func(t *text.Writer) { t.Line("the keepers record events") }})
		},
	}
}

// run prints page after page. Once --follow has had an answer, it waits out every error that may pass.
func (e *eventReader) run(ctx context.Context) error {
	if err := e.loadCursor(); err != nil {
		return err
	}
	for answered, waiting := false, false; ; {
		var page api.EventListAnswer
		switch err := e.Conn.Read(ctx, api.EventList, e.request, &page); {
		case e.follow && ctx.Err() != nil:
			return nil // an interrupt is the normal end
		case err != nil && e.follow && answered && exit.Transient(err):
			if !waiting {
				fmt.Fprintf(e.Streams.Err, "zeroctl: waiting for the keepers: %s\n", text.Printable(err.Error(), false))
			}
			waiting = true
		case errors.Is(err, &api.Error{Code: api.UnknownRequest}):
			return exit.Failedf(api.UpgradeFirst, "the keepers are too old to keep an audit log: upgrade them first")
		case err != nil:
			return err
		case !page.Started:
			return exit.Failedf(api.Conflict, "the keepers record no events yet, so that they can still go back to an older program: `zeroctl events start` starts the log")
		default:
			if err := e.show(ctx, page); err != nil {
				return fmt.Errorf("write the events: %w", err)
			}
			if err := e.saveCursor(page.Cursor); err != nil {
				return err
			}
			answered, waiting, e.request.After, e.request.Last = true, false, page.Cursor, 0
		}
		switch {
		case page.More:
		case !e.follow:
			if !e.headed && e.Printer.Format != printer.JSON {
				fmt.Fprintln(e.Streams.Err, "no events")
			}
			return nil
		case !wait.Sleep(ctx, eventsEvery):
			return nil
		}
	}
}

func (e *eventReader) loadCursor() error {
	if e.cursorFile == "" {
		return nil
	}
	content, err := os.ReadFile(e.cursorFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return exit.BadInputf("--cursor-file: %w", err)
	}
	if e.saved = strings.TrimSpace(conf.TrimBOM(string(content))); e.saved != "" {
		e.request.After, e.request.Last = e.saved, 0
	}
	return nil
}

// saveCursor runs after the events were written, so that a crash repeats events and skips none.
func (e *eventReader) saveCursor(cursor string) error {
	if e.cursorFile == "" || cursor == e.saved {
		return nil
	}
	if err := durable.Write(e.cursorFile, []byte(cursor+"\n"), 0o644); err != nil {
		return exit.BadInputf("--cursor-file: %w", err)
	}
	e.saved = cursor
	return nil
}
