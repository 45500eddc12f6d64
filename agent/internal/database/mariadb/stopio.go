package mariadb

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// A stopping semi-sync IO thread logs in to the source to kill its dump thread. A silent source therefore delays STOP
// SLAVE by rpl_semi_sync_slave_kill_conn_timeout, or until the server signals the thread again after 2 s. The agent
// sends that signal earlier, and the thread closes its connection. A live source ends the dump thread at its next
// heartbeat.
//
// Turning rpl_semi_sync_slave_enabled off first does not help (10.11.19): a running IO thread keeps its initial
// setting.
const (
	// killConnSeconds is that timeout, for servers that cannot be signalled. 0 would disable it.
	killConnSeconds = "1"
	// nudgeAfter is the longest that STOP SLAVE IO_THREAD takes with a live source.
	nudgeAfter = 100 * time.Millisecond
	nudgeEvery = 50 * time.Millisecond
	// wakeSignal is the server's thr_client_alarm. Its handler is empty, so the signal only interrupts a wait.
	// MariaDB 11.8 has no such handler, and gets a signal that glibc handles.
	wakeSignal = core.SIGUSR1
)

// stopIO stops the IO thread. Call it before STOP SLAVE, which stops the SQL thread first: only a stopping IO thread
// may be interrupted.
func (c *session) stopIO(ctx context.Context) error { return c.stopIOWith(ctx, "STOP SLAVE IO_THREAD") }

func (c *session) stopIOWith(ctx context.Context, statement string) error {
	return c.local.ExecWaking(ctx, c.Session, "stop io thread", statement, core.Waking{Signal: wakeSignal, After: nudgeAfter, Every: nudgeEvery,
		Threads: c.local.ThreadsOf("SELECT TID FROM information_schema.PROCESSLIST WHERE COMMAND='Slave_IO'")})
}
