package events

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"

	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// eventColumns has fixed widths, so that the pages of --follow line up.
const eventColumns = "%-8s  %-23s  %-24s  %-21s  %-18s  %-11s  %s"

// show prints one page, and first what the bound has removed before it.
func (e *eventReader) show(ctx context.Context, page api.EventListAnswer) error {
	lost := ""
	if len(page.Dropped) > 0 {
		lost = "the log's bound has dropped older events of this range, of the kinds: " + strings.Join(page.Dropped, ", ")
	}
	if e.Printer.Format == printer.JSON {
		if lost != "" {
			gap := api.Event{Cursor: cmp.Or(e.request.After, "0-0"), Time: e.Now().UTC(), Kind: "dropped", Request: api.EventList, Outcome: "dropped", Detail: lost}
			page.Events = append([]api.Event{gap}, page.Events...)
		}
		return e.showLines(page.Events)
	}
	t := e.Printer.Writer(e.Streams.Out, e.Streams.Color(e.Streams.OutTTY))
	if lost != "" {
		t.Marked(text.Bad, "%s", lost)
	}
	asked := crashLogs{}
	for _, event := range page.Events {
		if !e.headed {
			t.Marked(text.Weak, eventColumns, "CURSOR", "TIME", "BY", "FROM", "REQUEST", "OUTCOME", "SUBJECT")
			e.headed = true
		}
		from := event.From
		if event.Kind == api.EventCrash { // the subject names the server
			from = ""
		}
		line := fmt.Sprintf(eventColumns, event.Cursor, text.Clock(event.Time), eventBy(event), word(from), word(event.Request), word(event.Outcome), eventAbout(event))
		t.Line("%s", strings.TrimRight(line, " "))
		if event.Kind == api.EventCrash {
			e.showCrashLog(ctx, t, event, asked)
		}
	}
	return t.Flush()
}

// word quotes a caller's text that could pass for several columns.
func word(s string) string {
	if strings.ContainsFunc(s, func(r rune) bool { return r == '"' || unicode.IsSpace(r) || !unicode.IsPrint(r) }) {
		return fmt.Sprintf("%q", s)
	}
	return cmp.Or(s, "-")
}

func eventBy(e api.Event) string {
	by := word(e.Role)
	if e.Name != "" {
		by += " " + word(e.Name)
	}
	if !e.Proved && e.Role != "" {
		by += "?"
	}
	return by
}

func eventAbout(e api.Event) string {
	var parts []string
	if e.Count > 1 || e.Kind == api.EventSections {
		parts = append(parts, fmt.Sprintf("count=%d", e.Count))
	}
	if e.Subject != "" {
		parts = append(parts, e.Subject)
	}
	if e.Code != api.OK {
		parts = append(parts, fmt.Sprintf("code=%d", e.Code))
	}
	if e.Detail != "" {
		parts = append(parts, fmt.Sprintf("%q", e.Detail))
	}
	return strings.Join(parts, " ")
}

// showLines writes JSON lines. It also escapes the characters that JSON allows and that a terminal would obey.
func (e *eventReader) showLines(events []api.Event) error {
	var lines []byte
	for _, event := range events {
		line, err := printer.Encode(event)
		if err != nil {
			return err
		}
		for _, r := range string(line) {
			if unicode.IsPrint(r) {
				lines = append(lines, string(r)...)
				continue
			}
			for _, unit := range utf16.AppendRune(nil, r) {
				lines = fmt.Appendf(lines, `\u%04x`, unit)
			}
		}
		lines = append(lines, '\n')
	}
	_, err := e.Streams.Out.Write(lines)
	return err
}
