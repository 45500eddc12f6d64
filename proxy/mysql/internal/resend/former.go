package resend

import (
	"fmt"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/series"
)

// Former is what a server knows of a lost connection to the same address.
type Former struct {
	// Lingers: the server has not noticed the loss, so the thread still holds its locks.
	Lingers bool
	// Restarted: this is another process, so the other fields are unset.
	Restarted bool
	// Gone: the thread has ended, or is marked as killed.
	Gone     bool
	ReadOnly bool
}

// Killed reports whether a DBA or a timeout has ended a connection that the server has closed in order. mayBeFenced says
// that the agent has a reason to kill sessions, which it does only on a read-only server.
func (f Former) Killed(mayBeFenced bool) bool { return f.Gone && !(f.ReadOnly && mayBeFenced) }

// AskFormer looks for a thread that was alive at a time. b is a new connection of the same account.
func AskFormer(b *backend.Conn, thread uint32, alive lease.Instant, timeout time.Duration) (Former, error) {
	if b.ThreadID <= thread {
		return Former{Restarted: true}, nil
	}
	least := lease.Now().Sub(alive)
	row, err := b.QueryRow("SHOW GLOBAL STATUS LIKE 'Uptime'", 2, timeout)
	if err != nil {
		return Former{}, err
	}
	most := lease.Now().Sub(alive)
	seconds, err := strconv.Atoi(string(row[1]))
	if err != nil {
		return Former{}, fmt.Errorf("read Uptime: %w", err)
	}
	uptime := time.Duration(seconds) * time.Second // off by up to a second, either way
	if uptime+time.Second < least {
		return Former{Restarted: true}, nil
	}
	row, err = b.QueryRow(fmt.Sprintf("SELECT COUNT(*), "+series.WritableSQL+" FROM information_schema.PROCESSLIST"+
		" WHERE ID=%d AND COMMAND<>'Killed' LIMIT 1", thread), 2, timeout)
	if err != nil {
		return Former{}, err
	}
	listed := string(row[0]) != "0"
	// After a restart the id would be another client's.
	return Former{Lingers: listed && uptime-time.Second >= most, Gone: !listed, ReadOnly: string(row[1]) != "1"}, nil
}
