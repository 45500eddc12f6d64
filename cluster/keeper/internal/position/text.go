package position

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/transport/gtid"
)

// briefBytes is the length up to which a message quotes a MySQL set in full.
const briefBytes = 200

// Brief shortens a long MySQL set for a message. Any other text stays as it is.
func Brief(text string) string {
	if len(text) <= briefBytes {
		return text
	}
	set := Read(text)
	if !set.IsMySQL() {
		return text
	}
	start := text[:max(strings.LastIndexAny(text[:briefBytes], ",:"), 0)]
	return fmt.Sprintf("%s… (%d transactions)", start, set.Count())
}

// Text is Brief for a set.
func Text(set gtid.Set) string { return Brief(set.String()) }

// Limit is the most bytes that a MySQL set may have in a group with so many datasources. A switch writes two sets of
// each server into one entry of the log.
func Limit(datasources int) int { return (256 << 10) / max(datasources, 8) }
