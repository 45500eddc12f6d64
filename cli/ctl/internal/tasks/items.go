package tasks

import (
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

// shownWaits is how many waits of one item the text has.
const shownWaits = 5

// ItemsText shows long work, and why a part of it is unknown.
func ItemsText(t *text.Writer, items []work.Item, unread []string) {
	detail := func(label, value string) {
		if value != "" {
			t.Line("  %s%s", label, value)
		}
	}
	for _, item := range items {
		head, style := item.Title()+": "+item.State, text.Plain
		if !item.Started.IsZero() {
			head += ", started " + text.Minute(item.Started)
		}
		if item.By != "" {
			head += " by " + item.By
		}
		if item.State == api.TaskFailed || item.State == api.TaskLost {
			style = text.Bad
		}
		t.Marked(style, "%s", head)
		detail("", item.Outcome)
		detail("", work.Item{Step: item.Step, Progress: item.Progress}.Line())
		for _, what := range item.Waits[:min(len(item.Waits), shownWaits)] {
			detail("waiting: ", what)
		}
		if more := len(item.Waits) - shownWaits; more > 0 {
			t.Line("  and for %d more, which -o json lists", more)
		}
		detail("to cancel: ", item.Cancel)
		detail("cannot be cancelled: ", item.NoCancel)
		detail("output: ", item.Output)
	}
	for _, why := range unread {
		t.Marked(text.Bad, "unknown: %s", why)
	}
}
