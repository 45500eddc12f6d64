package rolestate

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/mariadb"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// Contents of the file ServerConf. Started as a replica, an old primary truncates its unacknowledged transactions and can
// follow the new primary. A server that stays primary must keep them, because its replicas may have them.
const (
	confHead     = "# Written by zeroagent. Do not edit.\n[mariadb]\n"
	confTruncate = "init_rpl_role = SLAVE\n"
)

// confStart begins every content. It has the settings that replace the plugin metadata_lock_info, because no other file reaches
// the servers that an earlier release has installed.
func confStart() string {
	text := confHead
	for _, setting := range mariadb.LockSettings {
		text += setting.String() + "\n"
	}
	return text
}

// renew adds confStart to a file of an earlier release, which a primary's agent would otherwise never write.
func (c *serverConf) renew() error {
	text, err := os.ReadFile(c.path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && string(text) != confHead && string(text) != confHead+confTruncate {
		return nil
	} else if err != nil {
		return err
	}
	return writeServerConf(c.path, strings.HasSuffix(string(text), confTruncate))
}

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

// TruncatesAfter reports whether the change from was to m replaces a MariaDB server that may have been the primary. Only
// such a server has transactions that its crash recovery should drop. MySQL has no init_rpl_role.
func (m Memory) TruncatesAfter(was Memory) bool {
	return m.Lost() && (was.Role != RoleNotPrimary || was.Lent != 0) && m.Flavor != api.FlavorMySQL
}

// EndTruncation is for a server that replicates from the primary. Its crash recovery must keep the last applied
// transactions, because it may be the only replica that acknowledged them, and their relay log may be deleted already.
// It is also for a server that refuses to truncate. The caller holds the role lock.
func (s *Store) EndTruncation() error { return s.conf.write(false) }

// Truncates reports whether the server's next start would truncate. It reads the file, which an earlier agent may have written.
func (s *Store) Truncates() (bool, error) {
	if s.conf.path == "" {
		return false, nil
	}
	text, err := os.ReadFile(s.conf.path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return strings.HasSuffix(string(text), confTruncate), err
}

// serverConf is the file that the server reads at its start, with its last written content.
type serverConf struct {
	path             string // empty: no file
	wrote, truncates bool
}

// write updates the file only if its content changes, because clients wait during a fence.
func (c *serverConf) write(truncates bool) error {
	if c.wrote && c.truncates == truncates {
		return nil
	}
	c.wrote = false
	if err := writeServerConf(c.path, truncates); err != nil {
		return err
	}
	c.wrote, c.truncates = true, truncates
	return nil
}

func writeServerConf(path string, truncates bool) error {
	if path == "" {
		return nil
	}
	text := confStart()
	if truncates {
		text += confTruncate
	}
	if err := durable.Write(path, []byte(text), 0o644); err != nil { // the server's user reads it
		return fmt.Errorf("what the server reads when it is started: %w", err)
	}
	return nil
}
