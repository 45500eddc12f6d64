package convert

import (
	"fmt"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Executed returns all transactions that a server has, with MySQL's commits that wait for an acknowledgement. On MariaDB
// the result is a state. The set is unknown if the server's text is unreadable.
func Executed(s mysql.State) gtid.Set {
	sets := s.Sets()
	return sets.Logged.Union(sets.Executed)
}

// Listed words a known set for a message: MySQL's text, or the last transaction of each MariaDB stream.
func Listed(set gtid.Set) string {
	if ids, err := set.IDs(); err == nil {
		return fmt.Sprint(ids)
	}
	return set.String()
}
