package receiver

import (
	"net/url"
	"regexp"
	"strings"
)

// workflowPath ends the URL of a Teams workflow. Its hosts differ between Microsoft's clouds, and have changed before.
var workflowPath = regexp.MustCompile(`(?i)/workflows/[^/]+/triggers/[^/]+/paths/invoke/?$`)

// maxCard is the longest body in a card, in bytes. It leaves room for JSON's escapes.
const maxCard = 3500

// card has the members that a Teams workflow posts. The workflow answers any other JSON with 202, and drops it.
type card struct {
	Type        string   `json:"type,omitempty"`
	Attachments []object `json:"attachments,omitempty"`
}

type object = map[string]any

// cardFor returns the message as an Adaptive Card if the address is a workflow's, and otherwise no members.
// A TextRun takes no Markdown, so a table's name cannot become a link.
func (m Message) cardFor(address string) card {
	if u, err := url.Parse(address); err != nil || !workflowPath.MatchString(u.Path) {
		return card{}
	}
	block := func(text, weight string) object {
		return object{"type": "RichTextBlock", "inlines": []object{{"type": "TextRun", "text": text, "weight": weight}}}
	}
	body := []object{block(m.subject(), "Bolder")}
	for line := range strings.Lines(m.fitted(maxCard, Message.body)) {
		if text := strings.TrimSpace(line); text != "" {
			body = append(body, block(text, "Default"))
		}
	}
	content := object{"type": "AdaptiveCard", "version": "1.2", "body": body, "msteams": object{"width": "Full"}}
	return card{"message", []object{{"contentType": "application/vnd.microsoft.card.adaptive", "content": content}}}
}
