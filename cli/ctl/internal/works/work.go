package works

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/hangup"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/tasks"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

// answer is the command's JSON.
type answer struct {
	Work   []work.Item `json:"work"`
	Unread []string    `json:"unread,omitempty"`
}

// Command is "zeroctl work".
func Command(a *app.App) *cobra.Command {
	var follow bool
	cmd := &cobra.Command{
		Use: "work", Short: "Show long work, how to cancel it, and how it ended", Args: cobra.NoArgs,
		Long: `Lists what runs, and the last outcome of each kind: rolling restarts, clones, backups,
switches, in-place PITRs, comparisons and rotations. It adds the restores and loads that you
have started on this host, also without keepers. All of them go on when their terminal closes.`,
		Example: "  zeroctl work\n  zeroctl work --follow",
		RunE: func(cmd *cobra.Command, _ []string) error {
			now, err := read(cmd.Context(), a)
			if err != nil {
				return err
			}
			if follow {
				err = now.follow(cmd.Context(), a)
			}
			return a.Printer.Answer(printer.Output{JSON: now, Err: err, Text: func(t *text.Writer) {
				if len(now.Work)+len(now.Unread) == 0 {
					t.Line("No long work is known.")
				}
				tasks.ItemsText(t, now.Work, now.Unread)
			}})
		},
	}
	cmd.Flags().BoolVar(&follow, "follow", false, "wait for the end of what runs now, and exit with 1 unless all of it succeeds")
	return cmd
}

// read lists the running work first. A restore needs no keeper, so their silence fails it only if this host has no work.
func read(ctx context.Context, a *app.App) (answer, error) {
	local, unread := hangup.List(a)
	var records api.WorkListAnswer
	err := a.Conn.ReadOrFailFast(ctx, api.WorkList, &records)
	if exit.APICode(err) == api.UnknownRequest {
		err = api.Errorf(api.UpgradeFirst, "the leading keeper is too old to list its work: upgrade the keepers")
	}
	if err != nil && len(local)+len(unread) == 0 {
		return answer{}, err
	} else if err != nil {
		unread = append(unread, "the keepers' work: "+err.Error())
	}
	all := append(local, work.List(records, "")...)
	list := append([]work.Item{}, work.Running(all)...)
	return answer{append(list, slices.DeleteFunc(all, work.Item.Running)...), append(unread, records.Unread...)}, nil
}

// follow waits for each running item in turn, and puts its outcome in its place.
func (s *answer) follow(ctx context.Context, a *app.App) error {
	var failed []string
	for i := range s.Work {
		item := &s.Work[i]
		if !item.Running() {
			continue
		}
		a.Printer.Note("following the %s", item.Title())
		err := tasks.Await(ctx, a, *item, func(ctx context.Context) (work.Item, error) {
			now, err := reread(ctx, a, *item)
			if err == nil {
				*item = now
			}
			return now, err
		})
		if err != nil {
			return exit.Failedf(api.OutcomeUnknown, "stopped watching the %s: %v", item.Title(), err)
		}
		if item.State != api.TaskDone {
			failed = append(failed, "the "+item.Title()+" ended as "+item.State)
		}
	}
	if len(failed) > 0 {
		return exit.Failedf(api.Common, "%s", strings.Join(failed, "; "))
	}
	return nil
}

func reread(ctx context.Context, a *app.App, item work.Item) (work.Item, error) {
	if item.Output != "" {
		return hangup.Reread(item)
	}
	var records api.WorkListAnswer
	if err := a.Conn.Read(ctx, api.WorkList, struct{}{}, &records); err != nil {
		return item, err
	}
	list := work.List(records, "")
	switch i := slices.IndexFunc(list, item.Same); {
	case i >= 0:
		return list[i], nil
	case item.ID == "" && len(records.Unread) == 0: // such work leaves no record of its success
		return work.Item{Kind: item.Kind, Group: item.Group, State: api.TaskDone}, nil
	}
	return item, api.Errorf(api.OutcomeUnknown, "the keepers list it no more: `zeroctl events` has its end")
}
