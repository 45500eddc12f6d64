package snapshot

import (
	"bytes"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
)

// Level is an isolation level, as its variable spells it.
type Level string

// The levels that a replica can serve. SERIALIZABLE locks rows, and READ UNCOMMITTED shows rows that no replica has.
const (
	RepeatableRead Level = "REPEATABLE-READ"
	ReadCommitted  Level = "READ-COMMITTED"
)

// LevelIn returns the level that a statement sets or an Anchor answers, or "" for one that no replica can serve.
func LevelIn(text []byte) Level {
	text = bytes.ReplaceAll(bytes.ToUpper(text), []byte(" "), []byte("-"))
	for _, level := range []Level{RepeatableRead, ReadCommitted} {
		if bytes.Contains(text, []byte(level)) {
			return level
		}
	}
	return ""
}

// Anchor returns a query that takes the metadata locks of the tables, and answers with the isolation level. level is ""
// if that is the session's. Under REPEATABLE READ alone the query reads a row, which takes the snapshot.
func Anchor(tables route.Tables, level Level, mariaDB bool) string {
	variable := "@@session." + route.IsolationVariable(mariaDB)
	is := variable
	if level != "" {
		is = "'" + string(level) + "'"
	}
	var q strings.Builder
	q.WriteString("SELECT CAST(" + is + " AS BINARY) a," + variable + " IS NULL a") // a variable bypasses the query cache
	if tables.Base != "" {
		q.WriteString(",(SELECT 1 FROM " + tables.Base + " WHERE " + is + "='" + string(RepeatableRead) + "' LIMIT 1) a")
	}
	for _, name := range tables.Existing {
		if name != tables.Base {
			q.WriteString(",(SELECT 1 FROM " + name + " WHERE 0) a")
		}
	}
	return q.String() + " LIMIT 1"
}

// pingPause is well below the shortest wait_timeout and idle_transaction_timeout, which is 1 s.
const pingPause = 250 * time.Millisecond

// KeepAlive pings the primary while the replica runs a read, because the server would take the transaction for idle. If
// a ping fails, the metadata locks are gone, so KeepAlive closes both connections. Nobody may use primary until stop returns.
func (t *Transaction) KeepAlive(primary *backend.Conn, timeout time.Duration) (stop func()) {
	replica := t.Conn.Net
	ping := func() bool {
		err := primary.ReadWithin(timeout)
		if err == nil {
			_, _, err = primary.Ping()
		}
		t.pinged = time.Now()
		if err != nil {
			_, _ = primary.Net.Close(), replica.Close() // the session finds both closed
		}
		return err == nil
	}
	if time.Since(t.pinged) > pingPause && !ping() {
		return func() {}
	}
	var mu sync.Mutex
	var timer *time.Timer // nil once stopped
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(pingPause, func() {
		mu.Lock()
		defer mu.Unlock()
		if timer != nil && ping() {
			timer.Reset(pingPause)
		}
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		timer.Stop()
		timer = nil
	}
}
