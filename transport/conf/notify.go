package conf

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

const maxReceivers = 16

var (
	receiverKinds = []string{api.ReceiverMail, api.ReceiverSlack, api.ReceiverWebhook, api.ReceiverPagerDuty, api.ReceiverPing}
	receiverRef   = regexp.MustCompile(`^\$\{secret:(` + regexp.QuoteMeta(api.ReceiverSecretPrefix) + `[\w.-]{1,190})\}$`)
)

// Receiver is an entry of the list notify.
type Receiver struct {
	Name   string `json:"name"`
	Kind   string `json:"kind"`
	Secret string `json:"secret"` // the name of the keepers' secret that holds its address
}

func (p *reader) receivers(root *mapping) (list []Receiver) {
	if root.has("notify") {
		list = []Receiver{}
	}
	for _, m := range root.list("notify", maxReceivers) {
		if m == nil {
			continue
		}
		p.require(m, "name", "kind", "address")
		kind, given := m.text("kind")
		if given && !slices.Contains(receiverKinds, kind) {
			m.fail("kind", "must be one of %s", strings.Join(receiverKinds, ", "))
		}
		r := Receiver{Name: m.name("name"), Kind: kind}
		ref, given := m.text("address")
		if match := receiverRef.FindStringSubmatch(ref); match != nil {
			r.Secret = match[1]
		} else if given {
			m.fail("address", "must be %s, because an address is a secret: `zeroctl notify add` stores it", m.key("address").Range)
		}
		if slices.ContainsFunc(list, func(other Receiver) bool { return other.Name == r.Name }) {
			m.fail("name", "is the name of an earlier receiver")
		}
		list = append(list, r)
	}
	return list
}

// hasReceivers tells the list from the same word in a name or a comment.
func hasReceivers(content []byte) bool {
	c, err := Parse(content, Options{Dev: true})
	return err == nil && c.Notify != nil
}

func receiverRemovals(live, next *Config) (lines []string) {
	for _, r := range live.Notify {
		if !slices.Contains(next.Notify, r) {
			lines = append(lines, fmt.Sprintf("removes the address of receiver %s: it gets no more messages", r.Name))
		}
	}
	return lines
}
