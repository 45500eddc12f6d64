package configs

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// A rollback takes back what operators have chosen, but no host returns to its former address. With that address, the
// version would remove the server and add one that does not exist.

// rollbackContent returns an older version's content with the present address of each server that has moved since.
func rollbackContent(state *fsm.State, target *fsm.Config) ([]byte, error) {
	content := target.Content
	versions := state.Configs(target.Cluster)
	for i, v := range versions {
		if i == 0 || v.Number <= target.Number || !phrase.IsHostMove(v.Comment) {
			continue
		}
		m, err := moveBetween(versions[i-1].Content, v.Content)
		if err == nil && m != (move{}) {
			content, err = m.inDocument(content)
		}
		if err != nil {
			return nil, api.Errorf(api.ConfigCheck, "version %s cannot take the address that a server got in version %s, so edit its text and push that: %v", target.ConfigID, v.ConfigID, err)
		}
	}
	return content, nil
}

func serversIn(content []byte) (addresses []string, _ error) {
	parsed, err := conf.Parse(content, conf.Options{Dev: true})
	if err != nil {
		return nil, err
	}
	for i := range parsed.HostGroups {
		addresses = append(addresses, parsed.HostGroups[i].Addresses()...)
	}
	return addresses, nil
}

// moveBetween returns the one change of address between two documents, or the zero value.
func moveBetween(before, after []byte) (move, error) {
	was, err := serversIn(before)
	if err != nil {
		return move{}, err
	}
	now, err := serversIn(after)
	if err != nil {
		return move{}, err
	}
	for i := range min(len(was), len(now)) {
		if m := (move{was[i], now[i]}); m.from != m.to && slices.Equal(m.in(was), now) {
			return m, nil
		}
	}
	return move{}, nil
}

var (
	// serverWord is an address with its weight, and the quote before it.
	serverWord = regexp.MustCompile(`(["']?)((?:\[[\w:.%]+\]|[\w.-]+):\d+)(@\d+)?`)
	// yamlLine is a line's dash and key, its value, and its comment.
	yamlLine = regexp.MustCompile(`(?s)^(\s*(?:- +)?(?:\w+: +)?)(.*?)(\s+#.*|\s*)$`)
)

// inDocument returns a document after the move. It keeps the layout and the comments, and checks the result.
func (m move) inDocument(content []byte) ([]byte, error) {
	was, err := serversIn(content)
	if err != nil {
		return nil, err
	}
	var moved []byte
	for line := range strings.Lines(string(content)) {
		parts := yamlLine.FindStringSubmatch(line)
		moved = append(moved, parts[1]+m.inValue(parts[2])+parts[3]...)
	}
	now, err := serversIn(moved)
	if err == nil && !slices.Equal(now, m.in(was)) {
		err = fmt.Errorf("its spelling of %s is unusual", m.from)
	}
	return moved, err
}

// inValue adds quotes where the bracket of an IPv6 address would begin a YAML list.
func (m move) inValue(value string) string {
	if value == "" || value[0] == '#' {
		return value
	}
	inFlow := value[0] == '[' || value[0] == '{'
	moved := serverWord.ReplaceAllStringFunc(value, func(word string) string {
		parts := serverWord.FindStringSubmatch(word)
		quote, address, weight := parts[1], parts[2], parts[3]
		switch d, err := conf.ParseDatasource(address); {
		case err != nil || d.Address != m.from:
			return word
		case inFlow && quote == "" && m.to[0] == '[':
			return strconv.Quote(m.to + weight)
		}
		return quote + m.to + weight
	})
	if !inFlow && moved[0] == '[' {
		return strconv.Quote(moved)
	}
	return moved
}
