package convert

import (
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Executed returns the state of all transactions that a server has. The set is unknown if the server's text is unreadable.
func Executed(s mysql.State) gtid.Set {
	all, err := s.Executed()
	if err != nil {
		return gtid.Unknown(err)
	}
	return all.Set()
}
