package configs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/retention"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// review is what an operator must know before a change is published.
type review struct {
	change   string // such as the file's name
	removals []string
	doubts   []string
	backups  retention.Review
}

func expiryCounter(ctx context.Context, a *app.App) retention.Count {
	return func(p api.BackupPolicy) (count api.ExpiryCount, err error) {
		err = a.Conn.Read(ctx, api.BackupExpiry, p, &count)
		return count, err
	}
}

// reviewOf compares next with the live version, which is nil before a cluster's first.
func reviewOf(ctx context.Context, a *app.App, change string, live *api.ConfigShowAnswer, next *conf.Config) (r review, err error) {
	was, unconfirmed := new(conf.Config), []string(nil)
	if live != nil {
		if was, err = parseStored(live); err != nil {
			return r, err
		}
		r.removals, unconfirmed = conf.Removals(was, next), live.UnconfirmedRetention
	}
	r.change, r.doubts = change, conf.Doubts(was, next)
	r.backups = retention.Of(was, unconfirmed, next, expiryCounter(ctx, a))
	return r, nil
}

// ask lists the review on stderr, and returns an error unless the operator agrees. An empty review asks nothing.
func (r review) ask(ctx context.Context, a *app.App, live *api.ConfigShowAnswer) error {
	effects := slices.Concat(r.removals, r.backups.Lines)
	if len(effects)+len(r.doubts) == 0 {
		return nil
	}
	t := text.NewWriter(a.Streams.Err, a.Streams.Color(a.Streams.ErrTTY))
	for _, line := range r.doubts {
		t.Marked(text.Bad, "%s", line)
	}
	switch {
	case len(effects) == 0:
	case live == nil:
		t.Line("%s", r.change)
	default:
		t.Line("Compared with the live version %s of cluster %s, %s", live.ConfigID, live.Cluster, r.change)
	}
	for _, line := range effects {
		t.Marked(text.Bad, "  %s", line)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("write the question: %w", err)
	}
	if err := input.Confirm(ctx, a, "Publish it?"); err != nil {
		return fmt.Errorf("nothing was published: %w", err)
	}
	return nil
}

// warn takes the place of ask. The keepers' answer has the removals and the doubts.
func (r review) warn(ctx context.Context, a *app.App, confirmed bool) (retentions, error) {
	for _, line := range r.backups.Lines {
		a.Printer.Warn("%s %s", r.change, line)
	}
	if confirmed {
		return nil, nil
	}
	return keptRetentions(ctx, a, r.backups)
}

// ReviewPolicy says what an edit of a group's backup policy deletes, and how its times were read. On a terminal it asks, unless
// Yes is set. Apply then confirms a short retention, also one that is stored already, if the operator has answered, or has repeated it
// in repeated. The caller must publish a retention of kept in place of the edit's.
func (e *Editor) ReviewPolicy(ctx context.Context, change, group string, edit confedit.Edit, repeated time.Duration) (confirmed bool, kept map[string]time.Duration, _ error) {
	live, was, next, err := e.preview(ctx, edit)
	if err != nil {
		return false, nil, err
	}
	old, _ := was.HostGroup(group) // the edit has found it
	g, _ := next.HostGroup(group)
	if repeated != 0 && repeated != g.Backup.Retention {
		return false, nil, exit.Usagef("--retention-confirmed is %s, but the retention is %s: give both the same time", retention.Words(repeated), retention.Words(g.Backup.Retention))
	}
	inForce := old.Backup
	inForce.Retention = was.RetentionOf(group, live.UnconfirmedRetention)
	r := review{change: change, doubts: conf.Doubts(was, next)}
	r.backups.Add(inForce, g.Backup, expiryCounter(ctx, e.App))
	if e.asks() {
		err = r.ask(ctx, e.App, live)
	} else {
		kept, err = r.warn(ctx, e.App, repeated != 0)
	}
	if err == nil && (repeated != 0 || e.asks()) {
		e.confirmed = confirmation{r.backups.Confirmation(), g.Backup.Retention}
	}
	return e.confirmed.group != "", kept, err
}

// confirmation is an operator's consent to one short retention.
type confirmation struct {
	group     string
	retention time.Duration
}

// of returns the ConfirmRetention for a document. It is empty if somebody else has changed the retention meanwhile.
func (c confirmation) of(content string) string {
	if c.group == "" {
		return ""
	}
	next, err := conf.Parse([]byte(content), conf.Options{Dev: true})
	if err != nil || next.RetentionOf(c.group, nil) != c.retention { // the keepers report an invalid document
		return ""
	}
	return c.group
}

// askOfDoubts asks on a terminal whether an edit's times and sizes were read as they are meant.
func (e *Editor) askOfDoubts(ctx context.Context, edit confedit.Edit) error {
	if !e.App.Streams.InTTY {
		return nil
	}
	live, was, next, err := e.preview(ctx, edit)
	if err != nil {
		return err
	}
	return review{doubts: conf.Doubts(was, next)}.ask(ctx, e.App, live)
}

// preview returns the live version, and its configuration before and after an edit. It refuses a new value that has two readings.
func (e *Editor) preview(ctx context.Context, edit confedit.Edit) (live *api.ConfigShowAnswer, was, next *conf.Config, err error) {
	if live, was, err = e.Live(ctx); err != nil {
		return nil, nil, nil, err
	}
	edited, err := edit(live.Content)
	if err != nil {
		return nil, nil, nil, exit.BadInputf("%w", err)
	}
	if next, err = conf.Parse([]byte(edited), conf.Options{Dev: true}); err != nil {
		return nil, nil, nil, err
	}
	return live, was, next, checkEditUnits(was, next)
}
