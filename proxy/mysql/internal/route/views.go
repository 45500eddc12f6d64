package route

import (
	"cmp"
	"errors"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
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

	engineQuery = "SELECT CAST(ENGINE AS BINARY) FROM information_schema.TABLES"
)

// Views remembers which names of tables are safe to read on a replica. A view can hide GET_LOCK, a stored function or
// CONNECTION_ID(), and a replica would run those without complaint. A MEMORY table is empty there after a restart.
// The zero value is ready.
type Views struct {
	mu       sync.RWMutex
	names    map[name]finding
	changing int           // statements underway that may replace a view
	changes  uint64        // such statements that have begun or ended
	changed  lease.Instant // the latest of them
}

// name is a table as the sessions of one user and database write it.
type name struct{ user, db, table string }

type finding struct {
	plain bool
	at    lease.Instant

	missing  bool   // no table has the name
	unsteady bool   // a snapshot does not decide the answer: a table is not InnoDB, or a view calls a function such as RAND()
	base     string // an InnoDB table: this one, or one that the view reads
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
		v.names, v.changing, v.changes, v.changed = nil, v.changing+by, v.changes+1, lease.Now()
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

// Plain reports whether each of the tables is a table on disk, or a view that is a plain read of such tables. It asks the
// replica about unknown names. After an error the connection is unusable.
func (v *Views) Plain(c *Conn, by Reader, tables []string) (bool, error) {
	budget := maxLookUp
	f, err := v.all(c, by, tables, 0, &budget)
	return f.plain, err
}

// Known reports whether no replica needs to be asked about the tables.
func (v *Views) Known(by Reader, tables []string) bool {
	for _, table := range tables {
		if _, known, _ := v.find(by, table); !known {
			return false
		}
	}
	return true
}

// Tables describes the names of a read in a transaction.
type Tables struct {
	Existing []string // without the names of WITH
	Base     string   // an InnoDB table that the read uses, or ""
}

// Steady is Plain for a transaction. It also demands that a snapshot decides the answer.
func (v *Views) Steady(c *Conn, by Reader, tables []string) (t Tables, steady bool, _ error) {
	budget := maxLookUp
	for _, table := range tables {
		f, err := v.one(c, by, table, 0, &budget)
		if !f.plain || f.unsteady {
			return Tables{}, false, err
		}
		t.Base = cmp.Or(t.Base, f.base)
		if !f.missing {
			t.Existing = append(t.Existing, table)
		}
	}
	return t, true, nil
}

func (v *Views) all(c *Conn, by Reader, tables []string, depth int, budget *int) (finding, error) {
	sum := finding{plain: true}
	for _, table := range tables {
		f, err := v.one(c, by, table, depth, budget)
		if !f.plain {
			return finding{}, err
		}
		sum.unsteady, sum.base = sum.unsteady || f.unsteady, cmp.Or(sum.base, f.base)
	}
	return sum, nil
}

func (v *Views) one(c *Conn, by Reader, table string, depth int, budget *int) (finding, error) {
	f, known, changes := v.find(by, table)
	if known {
		return f, nil
	}
	if *budget--; *budget < 0 || depth > maxDepth {
		return finding{}, nil
	}
	at := cmp.Or(c.Snapshot, lease.Now()) // MySQL's information_schema may answer from the snapshot
	f, err := v.lookUp(c, by, table, depth, budget)
	if err != nil {
		return finding{}, err
	}
	f.at = at
	v.remember(name{by.User, by.Database, table}, f, changes)
	return f, nil
}

// lookAhead asks for the engines of the unknown tables. keep remembers those of InnoDB, and leaves the others to lookUp.
func (v *Views) lookAhead(batch *backend.Batch, by Reader, tables []string) (keep func()) {
	at, found := lease.Now(), map[string]uint64{}
	for _, table := range tables[:min(len(tables), maxLookUp)] {
		_, known, changes := v.find(by, table)
		if where, ok := tableCondition(table); ok && !known {
			batch.Query(engineQuery+" WHERE "+where+" LIMIT 2", 1, func(rows [][][]byte, refusal error) error {
				if refusal == nil && len(rows) == 1 && string(rows[0][0]) == "InnoDB" {
					found[table] = changes
				}
				return nil
			})
		}
	}
	return func() {
		for table, changes := range found {
			v.remember(name{by.User, by.Database, table}, finding{plain: true, at: at, base: table}, changes)
		}
	}
}

// lookUp asks for a table's engine, or for a view's definition. These columns of information_schema open no table.
// SHOW CREATE VIEW does, and a restarted replica logs an errant transaction when it first opens a MEMORY table.
func (v *Views) lookUp(c *Conn, by Reader, table string, depth int, budget *int) (finding, error) {
	where, ok := tableCondition(table)
	if !ok {
		return finding{}, nil
	}
	where = " WHERE " + where + " LIMIT 2"
	rows, err := c.Query(engineQuery+where, 1, questionTimeout)
	switch {
	case err != nil || len(rows) > 1:
		return finding{}, connectionError(err)
	case len(rows) == 0: // a name of WITH, unless the account may not see the table
		_, err := c.QueryRow("SHOW CREATE VIEW "+table, 4, questionTimeout)
		e, refused := errors.AsType[*packet.Error](err)
		return finding{plain: refused && e.Code == codeNoSuchTable, missing: true}, connectionError(err)
	case string(rows[0][0]) == "InnoDB":
		return finding{plain: true, base: table}, nil
	case rows[0][0] != nil:
		return finding{plain: string(rows[0][0]) != "MEMORY", unsteady: true}, nil
	}
	row, err := c.QueryRow("SELECT VIEW_DEFINITION FROM information_schema.VIEWS"+where, 1, questionTimeout)
	if err != nil {
		return finding{}, connectionError(err)
	}
	read, plain := sqltext.PlainView(append([]byte("CREATE VIEW v AS "), row[0]...), by.NoBackslash)
	if !plain { // also without SHOW VIEW, because the definition is empty then
		return finding{}, nil
	}
	f, err := v.all(c, by, read.Tables, depth+1, budget)
	f.unsteady = f.unsteady || read.Varies
	return f, err
}

// namePart is a database's or a table's name that needs no escape in a string.
const namePart = "([^`\"'\\\\.]+|[`\"][^`\"'\\\\]+[`\"])"

var tableName = regexp.MustCompile(`^(?:` + namePart + `\.)?` + namePart + `$`)

// tableCondition selects a table in information_schema by its name as a statement has it.
func tableCondition(table string) (condition string, ok bool) {
	m := tableName.FindStringSubmatch(table)
	if m == nil {
		return "", false
	}
	literal := func(name string) string { return "'" + strings.Trim(name, "`\"") + "'" }
	db := "DATABASE()"
	if m[1] != "" {
		db = literal(m[1])
	}
	return "TABLE_SCHEMA=" + db + " AND TABLE_NAME=" + literal(m[2]), true
}

// connectionError returns nil for a refusal or an unexpected answer, which only keep the read on the primary.
func connectionError(err error) error {
	if _, refused := errors.AsType[*packet.Error](err); refused || errors.Is(err, packet.ErrMalformed) {
		return nil
	}
	return err
}

func (v *Views) remember(n name, f finding, changes uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.changing > 0 || v.changes != changes || f.at < v.changed {
		return
	}
	if v.names == nil || len(v.names) >= maxNames {
		v.names = map[name]finding{}
	}
	v.names[n] = f
}
