//go:build linux && !portable

package backups

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/dump"
	"github.com/zerokeeper/zero/agent/backup/search"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/command"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/gtid"
)

func findCommand(a *app.App) *cobra.Command {
	var q search.Query
	cmd := &cobra.Command{
		Use: "find GROUP", Short: "List archived transactions by time, table and kind of statement",
		Long: `Reads the archived binary logs, and lists the matching transactions with their GTIDs.
A restore takes such a GTID as --before-gtid. Statements are shown without their values.
Exit code 5 means that a part of the archive could not be searched. It needs no keeper.`,
		Example: `  zeroctl backup find orders --storage /mnt/backups --since 2h --table shop.invoices --kind drop,truncate`,
	}
	flags := cmd.Flags()
	flags.String("since", "", "begin at this `time`, such as 2026-03-01T14:30:00Z, or this long ago, such as 2h")
	flags.String("until", "", "stop before this `time`, or this long ago")
	flags.StringArray("table", nil, "only changes of this table, as `DB.TABLE`; repeatable")
	flags.StringArray("database", nil, "only changes in this `database`; repeatable")
	flags.StringSliceVar(&q.Kinds, "kind", nil, "only these `kinds`: "+strings.Join(search.Kinds(), ", "))
	flags.IntVar(&q.Limit, "limit", 100, "`number` of newest transactions to show")
	branch := flags.String("branch", "", "search the lost timeline that ends at this `position`")
	flags.String("as-of", "", "ignore what the group wrote after this `time`, to get behind an earlier restore or a reinstallation")
	return onStorage(a, cmd, func(ctx context.Context, archive backup.Archive) (err error) {
		for flag, t := range map[string]*time.Time{"since": &q.Since, "until": &q.Until, "as-of": &q.AsOf} {
			if *t, err = timeOrAge(a, cmd, flag); err != nil {
				return err
			}
		}
		names, err := chosenNames(cmd)
		if err == nil && flags.Changed("branch") {
			if q.BranchSet, err = gtid.Parse(*branch); err != nil || q.BranchSet.Empty() {
				err = badPosition("branch", *branch)
			}
		}
		if err != nil {
			return err
		}
		q.Objects = lists.Map(names, func(n dump.Name) search.Object { return search.Object(n) })
		done := a.Printer.Progress("reading the binary logs")
		found, err := search.Find(ctx, archive, q)
		done()
		if errors.Is(err, search.ErrQuery) {
			return exit.Usagef("%w", err)
		} else if err != nil {
			return err
		}
		if len(found.Problems) > 0 {
			err = exit.Unhealthyf("the list may lack transactions of %s", archive.Group)
		}
		return a.Printer.Answer(printer.Output{JSON: found, Err: err, Text: func(t *text.Writer) { foundText(t, found) }})
	})
}

// timeOrAge reads a flag that has a time or a duration before now. A missing flag gives the zero time.
func timeOrAge(a *app.App, cmd *cobra.Command, name string) (time.Time, error) {
	flag := cmd.Flags().Lookup(name)
	if !flag.Changed {
		return time.Time{}, nil
	}
	if t, isAge := command.Ago(a, flag.Value.String()); isAge {
		return t.Truncate(time.Second), nil
	}
	return parseTargetTime(cmd.Context(), a, name, flag.Value.String())
}

// chosenNames reads every --table, or every --database.
func chosenNames(cmd *cobra.Command) (names []dump.Name, err error) {
	flag := cmd.Flags().Lookup("table")
	if database := cmd.Flags().Lookup("database"); database.Changed && flag.Changed {
		return nil, exit.Usagef("give --table or --database, not both")
	} else if database.Changed {
		flag = database
	}
	for _, text := range flag.Value.(pflag.SliceValue).GetSlice() {
		name, err := parseName(flag.Name, text, flag.Name == "table")
		if err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

func parseName(flag, text string, table bool) (dump.Name, error) {
	name, err := dump.ParseName(text)
	switch {
	case err != nil:
		return name, exit.Usagef("--%s %q: %w", flag, text, err)
	case table && name.Table == "":
		return name, exit.Usagef("--%s %q: want DB.TABLE", flag, text)
	case !table && name.Table != "":
		return name, exit.Usagef("--%s %q: want a database, in backticks if its name has a dot", flag, text)
	}
	return name, nil
}

func foundText(t *text.Writer, found search.Result) {
	var rows [][]any
	for _, tx := range found.Transactions {
		at := targetTime(tx.Time)
		if tx.WildTime {
			at += "?"
		}
		for _, c := range tx.Changes {
			rows = append(rows, []any{tx.GTID, at, c.Kind, objectText(c), c.Statement})
		}
	}
	if len(rows) > 0 {
		t.Table([]string{"GTID", "TIME", "KIND", "TABLE", "STATEMENT"}, rows)
		t.Line("")
	}
	matches := fmt.Sprintf("%d of %d transactions", found.Matches, found.Searched)
	if shown := len(found.Transactions); int64(shown) < found.Matches {
		matches += fmt.Sprintf("; these are the newest %d: raise --limit, or give --until", shown)
	}
	fields := []string{"matches", matches}
	for _, problem := range found.Problems {
		fields = append(fields, "problem", problem)
	}
	for _, warning := range found.Warnings {
		fields = append(fields, "warning", warning)
	}
	t.Fields(fields...)
}

func objectText(c search.Change) string {
	name := dump.Name{Database: c.Database, Table: c.Name}.String()
	switch {
	case c.Unknown:
		return "(unknown)"
	case c.Object == "" || c.Object == "table":
		return name
	}
	return fmt.Sprintf("%s (%s)", name, c.Object)
}
