package route

import (
	"errors"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/lease"
)

const (
	viewLife  = 5 * time.Second // of what is known about a name
	maxNames  = 1 << 14
	maxDepth  = 8  // of views in views
	maxLookUp = 64 // names that one read may ask its replica about

	codeNoSuchTable = 1146
	codeWrongObject = 1347 // the table is not a view
)

// Views remembers which names of tables are safe to read on a replica. A view can hide GET_LOCK, a stored function or
// CONNECTION_ID(), and a replica would run those without complaint. The zero value is ready.
type Views struct {
	mu       sync.RWMutex
	names    map[name]finding
	changing int    // statements underway that may replace a view
	changes  uint64 // such statements that have begun or ended
}

// name is a table as the sessions of one user and database write it.
type name struct{ user, db, table string }

type finding struct {
	plain bool
	at    lease.Instant
}

// Reader is the session that reads.
type Reader struct {
	User, Database string
	NoBackslash    bool
}

// Changing announces a statement that may create or rename a view. Nothing is remembered until done is called.
func (v *Views) Changing() (done func()) {
	change := func(by int) {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.names, v.changing, v.changes = nil, v.changing+by, v.changes+1
	}
	change(1)
	return func() { change(-1) }
}

// Forget drops what is known about the tables of a failed read. One of them may be missing, and be created next.
func (v *Views) Forget(by Reader, tables []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, table := range tables {
		delete(v.names, name{by.User, by.Database, table})
	}
}

func (v *Views) find(by Reader, table string) (f finding, known bool, changes uint64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	f, known = v.names[name{by.User, by.Database, table}]
	return f, known && lease.Since(f.at) < viewLife, v.changes
}

// Unsafe reports whether one of the tables is already known to need the primary.
func (v *Views) Unsafe(by Reader, tables []string) bool {
	for _, table := range tables {
		if f, known, _ := v.find(by, table); known && !f.plain {
			return true
		}
	}
	return false
}

// Plain reports whether each of the tables is a real table, or a view that is a plain read of such tables. It asks the
// replica about unknown names. After an error the connection is unusable.
func (v *Views) Plain(c *Conn, by Reader, tables []string) (bool, error) {
	budget := maxLookUp
	return v.plain(c, by, tables, 0, &budget)
}

func (v *Views) plain(c *Conn, by Reader, tables []string, depth int, budget *int) (bool, error) {
	for _, table := range tables {
		f, known, changes := v.find(by, table)
		if !known {
			if *budget--; *budget < 0 || depth > maxDepth {
				return false, nil
			}
			var err error
			f.at = lease.Now()
			if f.plain, err = v.lookUp(c, by, table, depth, budget); err != nil {
				return false, err
			}
			v.remember(name{by.User, by.Database, table}, f, changes)
		}
		if !f.plain {
			return false, nil
		}
	}
	return true, nil
}

// lookUp asks for a view's definition. The server reads the name exactly as it will in the statement.
func (v *Views) lookUp(c *Conn, by Reader, table string, depth int, budget *int) (bool, error) {
	row, err := c.QueryRow("SHOW CREATE VIEW "+table, 4, questionTimeout)
	if e, refused := errors.AsType[*packet.Error](err); refused {
		return e.Code == codeWrongObject || e.Code == codeNoSuchTable, nil // a missing table may be a name of WITH
	}
	switch {
	case errors.Is(err, packet.ErrMalformed):
		return false, nil
	case err != nil:
		return false, err
	}
	read, plain := sqltext.PlainView(row[1], by.NoBackslash)
	if !plain {
		return false, nil
	}
	return v.plain(c, by, read.Tables, depth+1, budget)
}

func (v *Views) remember(n name, f finding, changes uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.changing > 0 || v.changes != changes {
		return
	}
	if v.names == nil || len(v.names) >= maxNames {
		v.names = map[name]finding{}
	}
	v.names[n] = f
}
