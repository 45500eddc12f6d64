package events

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// shownData is how much of a section's data is shown to people, in bytes.
const shownData = 120

// WatchCommand is "zeroctl watch".
func WatchCommand(a *app.App) *cobra.Command {
	var prefix string
	var after uint64
	kinds := map[string]*bool{}
	cmd := &cobra.Command{
		Use: "watch", Short: "Print changes as they happen", Args: cobra.NoArgs,
		Long: `Prints one line per change, in order, until interrupted. Without a filter flag, watch
shows every kind of change. If the serving keeper fails, another keeper continues
without gaps or duplicates.

With -o json each line is an object with all changes of one log index. Lines without
events report progress. --from resumes after an index. Code 2105 means that the index is
too old: read the current state, then resume from the index of that answer.`,
		Example: `  zeroctl watch --section host-
  zeroctl watch --switch --proxy
  zeroctl watch --from 81723 -o json`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			request := api.WatchRequest{After: after}
			if cmd.Flags().Changed(api.WatchSection) {
				request.Kinds, request.Prefix = []string{api.WatchSection}, []byte(prefix)
			}
			for _, kind := range api.WatchKinds {
				if on := kinds[kind]; on != nil && *on {
					request.Kinds = append(request.Kinds, kind)
				}
			}
			return watchChanges(cmd.Context(), a, request)
		},
	}
	cmd.Flags().StringVar(&prefix, api.WatchSection, "", "key-value entries whose id has this prefix; empty: all")
	for kind, text := range map[string]string{
		api.WatchConfig: "versions of configurations", api.WatchGroup: "host groups", api.WatchProxy: "proxies",
		api.WatchAgent: "agents", api.WatchSwitch: "switches and their steps",
	} {
		name := kind
		if kind == api.WatchConfig {
			name = "configs" // --config names the settings file of every command
		}
		kinds[kind] = cmd.Flags().Bool(name, false, text)
	}
	cmd.Flags().Uint64Var(&after, "from", 0, "resume after this index; 0: start now")
	return cmd
}

// watchChanges prints until ctx ends. --timeout bounds only the wait for the first line.
func watchChanges(ctx context.Context, a *app.App, request api.WatchRequest) error {
	keepers, err := a.Conn.Connect()
	if err != nil {
		return err
	}
	beginning, cancel := context.WithCancel(ctx)
	defer cancel()
	late := time.AfterFunc(a.Conn.Timeout, cancel)
	defer late.Stop()
	err = keepers.Watch(beginning, request, func(line api.WatchLine) error {
		late.Stop()
		return showChange(a, line)
	})
	switch {
	case ctx.Err() != nil:
		return nil // an interrupt is the normal end
	case beginning.Err() != nil && !errors.Is(err, exit.ErrUnreachable):
		return api.Errorf(api.NotReady, "no keeper began to serve the watch within %v: %v", a.Conn.Timeout, err)
	}
	return err
}

// showChange prints what changed at one index.
func showChange(a *app.App, line api.WatchLine) error {
	if a.Printer.Format == printer.JSON {
		body, err := printer.Encode(line)
		if err == nil {
			_, err = a.Streams.Out.Write(append(body, '\n'))
		}
		if err != nil {
			return fmt.Errorf("write a change: %w", err)
		}
		return nil
	}
	t := text.NewWriter(a.Streams.Out, a.Streams.Color(a.Streams.OutTTY))
	for _, e := range line.Events {
		what := e.Status
		switch {
		case e.Deleted:
			what = "deleted"
		case e.Kind == api.WatchSection:
			what = fmt.Sprintf("version %d, %d bytes: %s", e.Version, len(e.Data), e.Data[:min(len(e.Data), shownData)])
		case e.Kind == api.WatchConfig:
			what = "published"
		}
		key := e.Key
		if e.Kind == api.WatchSection {
			key = string(e.ID) + " " + string(e.Section)
		}
		t.Line("%d  %-7s  %s  %s", line.Index, e.Kind, key, what)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("write a change: %w", err)
	}
	return nil
}
