package memory

import (
	"fmt"

	"github.com/zerokeeper/zero/transport/durable"
)

// Contents of the file ServerConf. Started as a replica, an old primary truncates its unacknowledged transactions and can
// follow the new primary. A server that stays primary must keep them, because its replicas may have them.
const (
	confHead    = "# Written by zeroagent. Do not edit.\n[mariadb]\n"
	confReplica = confHead + "init_rpl_role = SLAVE\n"
	confPrimary = confHead
)

// Lost reports whether the primary role is permanently lost, which allows truncation. Any uncommitted switch may roll
// back, and the old primary then needs all its transactions. MariaDB truncates every commit that the engine has not
// flushed, including acknowledged commits of the last second.
//
// A prepared candidate must not truncate before it knows the outcome. Its promotion deletes the relay log, so no copy
// would remain. A replica's transactions come from other servers and are safe to keep.
func (m Memory) Lost() bool {
	candidate := m.Prepared != 0 && m.Prepared == m.Stamp.Generation && m.Committed != m.Stamp.Generation
	return m.Role == RoleNotPrimary && m.Lent == 0 && !candidate
}

// serverConf is the file that the server reads at its start, with its last written content.
type serverConf struct {
	path        string // empty: no file
	wrote, lost bool
}

// write updates the file only if its content changes, because clients wait during a fence.
func (c *serverConf) write(lost bool) error {
	if c.wrote && c.lost == lost {
		return nil
	}
	c.wrote = false
	if err := writeServerConf(c.path, lost); err != nil {
		return err
	}
	c.wrote, c.lost = true, lost
	return nil
}

// writeServerConf writes the file for the role. An unknown role counts as primary.
func writeServerConf(path string, lost bool) error {
	if path == "" {
		return nil
	}
	text := confPrimary
	if lost {
		text = confReplica
	}
	if err := durable.Write(path, []byte(text), 0o644); err != nil { // the server's user reads it
		return fmt.Errorf("what the server reads when it is started: %w", err)
	}
	return nil
}
