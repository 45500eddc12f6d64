package slowlog

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/zerokeeper/zero/transport/clip"
)

// Entry is one slow statement.
type Entry struct {
	End          time.Time
	Took, Waited time.Duration // Waited is the part before the statement went to a server

	User, Host, Database string
	Connection           uint32
	Group, Server        string

	Rows, Affected uint64
	Error          uint16
	Digest, Text   string // Text is one line without literals
}

func (e *Entry) appendTo(b []byte) []byte {
	end, user := e.End.UTC(), word(e.User)
	b = fmt.Appendf(b, "# Time: %s %2d:%s\n", end.Format("060102"), end.Hour(), end.Format("04:05"))
	b = fmt.Appendf(b, "# User@Host: %s[%s] @  [%s]\n", user, user, word(e.Host))
	b = fmt.Appendf(b, "# Thread_id: %d  Schema: %s  QC_hit: No\n", e.Connection, word(e.Database))
	b = fmt.Appendf(b, "# Query_time: %.6f  Lock_time: 0.000000  Rows_sent: %d  Rows_examined: 0\n", e.Took.Seconds(), e.Rows)
	b = fmt.Appendf(b, "# Rows_affected: %d  Last_errno: %d\n", e.Affected, e.Error)
	b = fmt.Appendf(b, "# Wait_time: %.6f  Server_time: %.6f\n", e.Waited.Seconds(), (e.Took - e.Waited).Seconds())
	b = fmt.Appendf(b, "# Host_group: %s  Server: %s  Digest: %s\n", word(e.Group), cmp.Or(word(e.Server), "none"), e.Digest)
	if e.Database != "" {
		b = fmt.Appendf(b, "use `%s`;\n", word(e.Database))
	}
	return fmt.Appendf(b, "SET timestamp=%d;\n%s;\n", end.Add(-e.Took).Unix(), e.Text)
}

// maxWord bounds a name, in bytes.
const maxWord = 256

// word keeps a client's text from ending its field or its line.
func word(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) || strings.ContainsRune(" []`;\uFFFD", r) {
			return '_'
		}
		return r
	}, clip.Head(text, maxWord))
}
