package receiver

import (
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/zerokeeper/zero/transport/clip"
)

// The events of an incident.
const (
	Began = "began"
	Worse = "worse"
	Over  = "over"
	Test  = "test"
)

// The bounds of a message's texts.
const (
	maxTitle = 200  // bytes
	maxLine  = 1000 // bytes
	maxLines = 8    // of one part
)

// Message is what a receiver is told. A plain webhook gets these members.
type Message struct {
	Incident    string    `json:"incident"` // the same in all messages of an incident
	Event       string    `json:"event"`
	Urgent      bool      `json:"urgent"`
	Group       string    `json:"group,omitempty"`
	Title       string    `json:"title"`
	Happened    []string  `json:"happened"`
	Application []string  `json:"application,omitempty"`
	Do          []string  `json:"do,omitempty"`
	Keeper      string    `json:"keeper"`
	Time        time.Time `json:"time"`
}

// Plain returns the message within its bounds, with each text on one line.
func (m Message) Plain() Message {
	m.Title, m.Keeper = oneLine(m.Title, maxTitle), oneLine(m.Keeper, maxTitle)
	m.Happened, m.Application, m.Do = someLines(m.Happened), someLines(m.Application), someLines(m.Do)
	return m
}

func oneLine(text string, limit int) string {
	return clip.Marked(strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text), limit)
}

func someLines(texts []string) (lines []string) {
	for i, text := range texts {
		if i == maxLines-1 && len(texts) > maxLines {
			return append(lines, fmt.Sprintf("(and %d more: see zeroctl status)", len(texts)-i))
		}
		lines = append(lines, oneLine(text, maxLine))
	}
	return lines
}

// markup is all that a chat or a mail header might interpret.
var markup = regexp.MustCompile(`[^\pL\pN .,:()_-]`)

func (m Message) subject() string {
	label := "Warning"
	switch {
	case m.Event == Test:
		label = "Test"
	case m.Event == Over:
		label = "Over"
	case m.Urgent:
		label = "URGENT"
	}
	return "[zero] " + label + ": " + markup.ReplaceAllString(m.Title, " ")
}

func (m Message) body() string {
	var b strings.Builder
	part := func(heading string, lines []string) {
		if len(lines) > 0 {
			fmt.Fprintf(&b, "%s\n  %s\n\n", heading, strings.Join(lines, "\n  "))
		}
	}
	part("What happened", m.Happened)
	part("The application", m.Application)
	part("What to do", m.Do)
	fmt.Fprintf(&b, "Keeper %s, %s UTC, incident %s\n", m.Keeper, m.Time.UTC().Format(time.DateTime), m.Incident)
	return b.String()
}

// maxChat is the longest text for a chat, in bytes. Discord refuses more than 2,000 characters.
const maxChat = 2000

var (
	// A space without width keeps backticks from ending the code block, and a mention from calling anybody.
	chatEscapes = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "``", "`\u200b`\u200b")
	mention     = regexp.MustCompile(`(?i)@(channel|here|everyone|all)\b`)
)

// chat puts the body into a code block, because not every chat has an option for plain text.
func (m Message) chat() string {
	return m.fitted(maxChat, func(m Message) string {
		return m.subject() + "\n```\n" + mention.ReplaceAllString(chatEscapes.Replace(m.body()), "@\u200b$1") + "```"
	})
}

// fitted renders the message within limit bytes. It shortens the longest lines, so that what to do is never cut off whole.
func (m Message) fitted(limit int, render func(Message) string) string {
	const shortest = 4
	text := render(m)
	for width := maxLine; len(text) > limit && width >= shortest; width = width * 9 / 10 {
		short := m
		short.Happened, short.Application = clipped(m.Happened, width), clipped(m.Application, width)
		short.Do = append(clipped(m.Do, 2*width), "(shortened: zeroctl status shows the rest)")
		short.Keeper = clip.Marked(m.Keeper, width)
		text = render(short)
	}
	return text
}

func clipped(lines []string, width int) (short []string) {
	for _, line := range lines {
		short = append(short, clip.Marked(line, width))
	}
	return short
}
