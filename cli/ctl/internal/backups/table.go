//go:build linux && !portable

package backups

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/agent/backup/dump"
	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/typos"
)

// tableRestore is the part of "zeroctl backup restore" that brings back tables or databases.
type tableRestore struct {
	*app.App
	cmd        *cobra.Command
	own, login *pflag.FlagSet

	as              []string
	scratch, into   string
	account         serverAccount
	keep            string
	missingTriggers bool

	result dump.Result // the sum of the complete dumps
}

func newTableRestore(a *app.App, cmd *cobra.Command) *tableRestore {
	t := &tableRestore{App: a, cmd: cmd, own: pflag.NewFlagSet("table", pflag.ContinueOnError), login: pflag.NewFlagSet("login", pflag.ContinueOnError)}
	t.account.flags(t.login, "into")
	t.own.StringArray("table", nil, "restore only this table, as `DB.TABLE`; repeatable")
	t.own.StringArray("database", nil, "restore only this `database`; repeatable")
	t.own.StringArrayVar(&t.as, "as", nil, "new `name` of the table, as DB.TABLE, or of the database; one for each, in their order")
	t.own.StringVar(&t.into, "into", "", "load through the proxy or primary at this `host:port`, instead of printing SQL")
	t.own.StringVar(&t.scratch, "scratch", "/var/tmp", "`directory` with room for all data and the binary logs, for --table and --database")
	t.own.StringVar(&t.keep, "keep", "", "restore into this `directory` and leave it, so that the next --table or --database with the same target only reads it")
	t.own.BoolVar(&t.missingTriggers, "allow-missing-triggers", false, "give the tables their names even if the server refuses a trigger")
	t.own.AddFlagSet(t.login)
	cmd.Flags().AddFlagSet(t.own)
	return t
}

// firstGiven returns the name of a flag of the set that the command line has, or nothing.
func firstGiven(flags *pflag.FlagSet) (name string) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Changed && name == "" {
			name = f.Name
		}
	})
	return name
}

func (t *tableRestore) asked() bool { return firstGiven(t.own) != "" }

func (t *tableRestore) loads() bool { return t.own.Changed("into") }

func (t *tableRestore) selections() ([]dump.Selection, error) {
	flags := t.cmd.Flags()
	sources, err := chosenNames(t.cmd)
	switch {
	case err != nil:
		return nil, err
	case len(sources) == 0:
		return nil, exit.Usagef("--%s needs --table or --database", firstGiven(t.own))
	case flags.Changed("dir") || flags.Changed("owner"):
		return nil, exit.Usagef("--dir and --owner are for a whole server: a table or a database is restored below --scratch, or in --keep")
	case flags.Changed("keep") && (t.keep == "" || flags.Changed("scratch")):
		return nil, exit.Usagef("--keep: want a directory, and no --scratch")
	case t.loads() && (!flags.Changed("as") || t.account.user == ""):
		return nil, exit.Usagef("--into needs --user, and the new name in --as")
	case !t.loads() && firstGiven(t.login) != "":
		return nil, exit.Usagef("--%s needs --into", firstGiven(t.login))
	case !t.loads() && t.Printer.Format == printer.JSON:
		return nil, exit.Usagef("the standard output takes the SQL: give -o table, or load with --into")
	}
	return t.named(sources)
}

// named pairs each source with its --as.
func (t *tableRestore) named(sources []dump.Name) (list []dump.Selection, err error) {
	as := t.as
	if len(as) != len(sources) {
		sources = slices.Compact(sources)
	}
	if len(sources) == 1 && len(as) > 1 {
		t.Printer.Warn("%s", typos.OnlyLast("as"))
		as = as[len(as)-1:]
	}
	if len(as) > 0 && len(as) != len(sources) {
		return nil, exit.Usagef("%d names to restore, and %d in --as: give one --as for each, in the same order", len(sources), len(as))
	}
	for i, source := range sources {
		s := dump.Selection{Source: source, As: source}
		if len(as) > 0 {
			if s.As, err = parseName("as", as[i], source.Table != ""); err != nil {
				return nil, err
			}
		}
		if j := slices.IndexFunc(list, func(other dump.Selection) bool { return other.As == s.As }); j < 0 {
			list = append(list, s)
		} else if list[j] != s {
			return nil, exit.Usagef("--as gives both %s and %s the name %s", list[j].Source, source, s.As)
		}
	}
	return list, nil
}

// dumpAll writes nothing unless the restored server has every selection.
func (t *tableRestore) dumpAll(ctx context.Context, from *sql.Conn, list []dump.Selection, write func(dump.Selection) (dump.Result, error)) error {
	for _, s := range list {
		if err := s.Find(ctx, from); err != nil {
			return err
		}
	}
	var sum dump.Result
	for i, s := range list {
		one, err := write(s)
		switch {
		case err != nil && i > 0: // not wrapped, because ErrRefused would say that nothing has changed
			return fmt.Errorf("restored %s, and then failed at %s: %v", sum.Name, s.As, err)
		case err != nil:
			return err
		case i > 0:
			sum.Name += ", "
		}
		sum = dump.Result{Name: sum.Name + one.Name, Tables: sum.Tables + one.Tables, Rows: sum.Rows + one.Rows, Warnings: append(sum.Warnings, one.Warnings...)}
	}
	t.result = sum
	return nil
}

func (t *tableRestore) run(ctx context.Context, r restore.Request) (report restore.Report, err error) {
	list, err := t.selections()
	if err != nil {
		return report, err
	}
	r.Wanted = lists.Map(list, func(s dump.Selection) dump.Name { return s.Source })
	options := dump.Options{NeedTriggers: !t.missingTriggers}
	write := func(ctx context.Context, from *sql.Conn) error {
		return t.dumpAll(ctx, from, list, func(s dump.Selection) (dump.Result, error) {
			return options.Print(ctx, s, from, interruptible{ctx, t.Streams.Out})
		})
	}
	if t.loads() {
		visit, err := t.account.at(ctx, t.App, "into", t.into)
		if err != nil {
			return report, err
		}
		// A wrong password, a taken name or a missing privilege must not wait for hours of restoring.
		briefly := func(ctx context.Context, check func(context.Context, *sql.Conn) error) error {
			ctx, cancel := context.WithTimeout(ctx, t.Conn.Timeout)
			defer cancel()
			return visit(ctx, func(to *sql.Conn) error { return check(ctx, to) })
		}
		for _, s := range list {
			if err := briefly(ctx, func(ctx context.Context, to *sql.Conn) error { return t.check(ctx, to, options, s) }); err != nil {
				return report, exit.BadInputf("--into: %w", err)
			}
		}
		r.CheckFlavor = func(ctx context.Context, mySQL bool) error {
			return briefly(ctx, func(ctx context.Context, to *sql.Conn) error { return list[0].CheckFlavor(ctx, to, mySQL) })
		}
		write = func(ctx context.Context, from *sql.Conn) error {
			return visit(ctx, func(to *sql.Conn) error {
				for _, s := range list[1:] { // the first load checks for itself, before anything changes
					if err := options.CheckNames(ctx, s, from, to); err != nil {
						return err
					}
				}
				return t.dumpAll(ctx, from, list, func(s dump.Selection) (dump.Result, error) { return options.Load(ctx, s, from, to) })
			})
		}
	}
	if t.keep != "" {
		report, err = r.Keep(ctx, t.keep, write)
	} else {
		report, err = r.Inspect(ctx, t.scratch, write)
	}
	switch {
	case errors.Is(err, dump.ErrMissing), errors.Is(err, dump.ErrRefused):
		return report, exit.BadInputf("%w", err)
	case err != nil && t.result.Name != "":
		return report, fmt.Errorf("%s is complete, but the private server did not end cleanly: %w", t.result.Name, err)
	}
	report.Warnings = append(report.Warnings, t.result.Warnings...)
	return report, err
}

// check refuses a load that would fail. A missing right to create triggers only warns, because the tables may have none.
// So does a name that may be taken, because only the restored server knows which names the table needs.
func (t *tableRestore) check(ctx context.Context, to *sql.Conn, options dump.Options, s dump.Selection) error {
	if err := s.Check(ctx, to); err != nil {
		return err
	}
	aside, err := options.NamesAside(ctx, s, to)
	if err != nil {
		return err
	}
	if aside != "" {
		t.Printer.Warn("if %s was renamed aside, the load will be refused, because its names are still taken by %s: in that case, run the statements in parentheses while the backup is restored", s.As, aside)
	}
	why, err := s.TriggerDenial(ctx, to)
	if why != "" {
		t.Printer.Warn("if %s has triggers, the load will fail, because %s may not create any: %s", s.As, t.account.user, why)
	}
	if why != "" || err != nil || s.As != s.Source {
		return err
	}
	var may bool
	if err := to.QueryRowContext(ctx, maySetDefiners).Scan(&may); err != nil {
		return fmt.Errorf("read the privileges of %s: %w", t.account.user, err)
	}
	if !may {
		t.Printer.Warn("if %s has triggers, the load will fail unless %s is their definer, or has a role that may name another definer", s.As, t.account.user)
	}
	return nil
}

// maySetDefiners reads the account's own privileges. A trial cannot tell, because the server looks for a trigger's table first.
const maySetDefiners = `SELECT COUNT(*) > 0 FROM information_schema.user_privileges
	WHERE privilege_type IN ('SUPER', 'SET USER', 'SET_USER_ID', 'SET_ANY_DEFINER') AND REPLACE(grantee, '''', '') = CURRENT_USER()`

// interruptible ends a write with its context. A pager that reads no more would otherwise keep the scratch directory after
// a signal. The abandoned write ends with the process.
type interruptible struct {
	ctx context.Context
	to  io.Writer
}

func (w interruptible) Write(p []byte) (int, error) {
	done, own := make(chan error, 1), slices.Clone(p)
	go func() {
		_, err := w.to.Write(own)
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil {
			return 0, err
		}
		return len(p), nil
	case <-w.ctx.Done():
		return 0, context.Cause(w.ctx)
	}
}

// show keeps the standard output for the SQL, unless that went to a server.
func (t *tableRestore) show(report restore.Report) error {
	describe := func(out *text.Writer) {
		out.Line("%s: %d tables, %d rows", t.result.Name, t.result.Tables, t.result.Rows)
		restoreText(out, report)
	}
	if t.loads() {
		return t.Printer.Answer(printer.Output{Text: describe, JSON: struct {
			restore.Report
			Loaded dump.Result `json:"loaded"`
		}{report, t.result}})
	}
	out := text.NewWriter(t.Streams.Err, false)
	describe(out)
	return out.Flush()
}
