package conf

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
)

// newerKeys are the keys of feature level 17 that proxies read. Each has a scalar value. Older proxies refuse them as
// unknown, so ForProxies writes them as comments.
var newerKeys = []string{"reads_without_lease", "unpin_after_routines", "split_transactions", "replay", "read_binlog"}

// newerMark begins such a comment.
const newerMark = "#level17 "

var newerComment = regexp.MustCompile(`(?m)^( *)` + newerMark)

// level20Keys are hidden in the same way, from the proxies that know only newerMark too.
var level20Keys = []string{authorityKey}

const level20Mark = "#level20 "

var level20Comment = regexp.MustCompile(`(?m)^( *)` + level20Mark)

// editionMark hides the key edition in the same way. The edition's keys are written out beside it.
const editionMark = "#level19 "

var editionComment = regexp.MustCompile(`(?m)^` + editionMark + editionKey + `: (\d{1,9})$`)

// noteNewer records whether a mapping has one of newerKeys.
func (p *reader) noteNewer(m *mapping) { p.newer = p.newer || slices.ContainsFunc(newerKeys, m.has) }

// HasSessionKeys reports whether the document has a key, such as replay, that programs below feature level 17 cannot parse.
func (c *Config) HasSessionKeys() bool { return c.newer }

// FromKeepers restores the keys that [ForProxies] has hidden from older proxies. An edition that this program does
// not know becomes [NewestEdition], because a proxy that refused it would serve nobody.
func FromKeepers(content []byte) []byte {
	content = accountsComment.ReplaceAll(content, nil)
	content = editionComment.ReplaceAllFunc(content, func(line []byte) []byte {
		edition, _ := strconv.Atoi(string(editionComment.FindSubmatch(line)[1])) // nine digits fit
		return fmt.Appendf(nil, "%s: %d", editionKey, min(edition, NewestEdition))
	})
	content = level20Comment.ReplaceAll(content, []byte("$1"))
	return newerComment.ReplaceAll(content, []byte("$1"))
}
