package confedit

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/naming"
)

// serverEntry matches the path of an entry in a list of servers. Its first group is the list.
var serverEntry = regexp.MustCompile(`^((?:host_groups\[\d+\]\.)?(?:write|read|observers|switch\.prefer|switch\.never))\[\d+\]$`)

// Fleet returns the agents and the host groups.
type Fleet func() ([]api.Agent, []api.Group, error)

// WithAddresses replaces the names in a configuration's lists of servers with addresses, which is all that the daemons
// read. It calls fleet only for a name. Names that mean no single server give a *conf.Errors. Other mistakes are left to conf.Parse.
func WithAddresses(text string, fleet Fleet) (string, error) {
	for {
		next, err := resolveReported(text, fleet) // the parser reports only so many entries at a time
		if err != nil || next == text {
			return next, err
		}
		text = next
	}
}

func resolveReported(text string, fleet Fleet) (string, error) {
	_, err := conf.Parse([]byte(text), conf.Options{Dev: true})
	invalid, ok := errors.AsType[*conf.Errors](err)
	if !ok {
		return text, nil
	}
	lines := linesOf(text)
	d, unknown, seen := &document{lines: slices.Clone(lines)}, &conf.Errors{}, map[string]bool{}
	for _, issue := range invalid.Issues {
		match := serverEntry.FindStringSubmatch(issue.Path)
		if match == nil || seen[match[1]] {
			continue
		}
		seen[match[1]] = true
		list := strings.FieldsFunc(match[1], func(r rune) bool { return r == '.' || r == '[' || r == ']' })
		d.respell(list, func(word string) string {
			name, _, _ := strings.Cut(word, "@")
			if _, notIP := netip.ParseAddr(name); notIP == nil || name == "" || strings.Contains(name, ":") {
				return word
			}
			address, err := addressOf(name, fleet)
			if err != nil {
				unknown.Issues = append(unknown.Issues, conf.Issue{Line: issue.Line, Column: issue.Column, Path: match[1], Msg: err.Error()})
			}
			return cmp.Or(address, name) + word[len(name):]
		})
	}
	switch {
	case len(unknown.Issues) > 0:
		return "", unknown
	case d.err != nil, slices.Equal(d.lines, lines):
		return text, nil
	}
	return d.text(text), nil
}

// respell passes each word of a list through change.
func (d *document) respell(p path, change func(word string) string) {
	way := d.find(p)
	if way == nil {
		return
	}
	if items, flow := entriesOf(way[len(p)].value); len(items) > 0 && !flow {
		for _, item := range items {
			d.respell(p.to(item.name), change)
		}
		return
	}
	before := d.words(way[len(p)].value)
	var after []string
	for _, word := range before {
		after = append(after, change(word))
	}
	if !slices.Equal(before, after) {
		d.set(p, quote(strings.Join(after, ", ")))
	}
}

func addressOf(name string, fleet Fleet) (string, error) {
	agents, groups, err := fleet()
	if err != nil {
		return "", fmt.Errorf("%q is not host:port, and the servers' names could not be read: %w", name, err)
	}
	names := naming.New(agents, groups)
	var choices, namesakes []string
	for _, a := range agents {
		if _, err := conf.ParseDatasource(a.Address); err != nil {
			continue
		}
		if names[a.Address] == name {
			return a.Address, nil
		}
		if a.ID == name {
			namesakes = append(namesakes, a.Address)
		}
		choices = append(choices, names.Of(a.Address))
	}
	const most = 20
	switch {
	case namesakes != nil:
		return "", fmt.Errorf("%q does not tell one server from the others; give one of %s", name, strings.Join(namesakes, ", "))
	case choices == nil:
		return "", fmt.Errorf("%q must be host:port, because no agent has given its name yet", name)
	case len(choices) > most:
		choices = append(choices[:most], "…")
	}
	return "", fmt.Errorf("no server is called %q; give host:port, or one of %s", name, strings.Join(choices, ", "))
}
