package reconcile

import (
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// noteServer stores what the agent must know about a MySQL server while that is dead or has no transaction.
func noteServer(m memory.Memory, grant api.Grant, s mysql.State) memory.Memory {
	if m.Flavor = grant.Flavor; !s.Reachable || s.Flavor != mysql.MySQL {
		return m
	}
	m.BinlogIndex = s.BinlogIndex
	if s.Keyring != "" {
		m.Keyring = s.Keyring
	}
	leads := grant.Primary.Address == m.Address && grant.Open
	switch follows := s.Replication != nil && s.Replication.Source() == grant.Primary.Address; {
	case s.GTIDBinlogState != "":
		m.Blank = ""
	case leads || follows:
		m.Blank = s.ServerUUID
	}
	return m
}

// hadGroupData reports whether anything shows that a server without a source has the group's data.
func hadGroupData(m memory.Memory, s mysql.State) bool {
	return s.GTIDBinlogState != "" || s.GTIDSlavePos != "" || m.Blank != "" && m.Blank == s.ServerUUID
}
