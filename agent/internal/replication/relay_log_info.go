package replication

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
)

// RewindRelayLogInfo makes a stopped MariaDB read its relay log from the beginning (R36). MariaDB does not sync
// relay-log.info, so after a power cut the file may be empty or name a deleted log. The server then refuses CHANGE MASTER
// until RESET SLAVE has deleted the relay log. Nothing is applied twice, because a drain skips transactions by GTID.
func RewindRelayLogInfo(m rolestate.Memory) error {
	path := filepath.Join(m.DataDir, "relay-log.info")
	info, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	// The lines are: their count, the relay log and its position, the source's log and its position, and MASTER_DELAY.
	// MariaDB 12.3 may count the first line too.
	lines := strings.Split(string(info), "\n")
	if len(lines) < 7 || lines[0] != "5" && lines[0] != "6" || lines[5] == "0" {
		return os.Remove(path) // the server writes a new one, with the first file of its index
	}
	index, err := os.ReadFile(m.Host.RelayLog + ".index")
	if err != nil {
		return err
	}
	lines[1], _, _ = strings.Cut(string(index), "\n")
	lines[2] = "4"
	return os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o660) // in place, which keeps the owner
}

// lostRelayLog reports whether a restarted replica cannot find its relay log, however well that was synced.
func lostRelayLog(h rolestate.Host, s mysql.State) bool {
	switch r := s.Replication; {
	case r == nil || r.RelayFile == "":
		return true
	case r.ReceiverRuns() || r.Applying():
		return false
	default:
		_, err := os.Stat(filepath.Join(filepath.Dir(h.RelayLog), filepath.Base(r.RelayFile)))
		return err != nil
	}
}
