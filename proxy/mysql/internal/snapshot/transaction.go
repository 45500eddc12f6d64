package snapshot

import (
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/prepared"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/transport/lease"
)

const (
	// maxKept bounds the bytes of a transaction's kept reads, and readCost is what each takes besides its text.
	maxKept, readCost = 1 << 20, 64
	// maxLocked bounds the remembered names of tables. A further name costs an Anchor for each read.
	maxLocked = 256
	// answerTimeout bounds the start and the end of the replica's transaction.
	answerTimeout = time.Second
)

// Phase is how far a session's transaction has come.
type Phase uint8

const (
	// None: there is no transaction, or the primary serves all of it.
	None Phase = iota
	// Begun: the transaction is read-only, and has used no table yet.
	Begun
	// Avoided: the primary serves the transaction, and route.Openings learns how it goes on.
	Avoided
	// Split: a replica has opened its transaction too.
	Split
)

// Read is a read whose answer the client has got from the replica's snapshot.
type Read struct {
	Command []byte
	Stmt    *prepared.Stmt // nil for a query
	Sum     uint64
}

// Transaction is the replica's side of a session's transaction. Only the session's goroutine uses it.
type Transaction struct {
	Phase      Phase
	Opening    route.Opening
	Level      Level
	Autocommit bool // of the session, whose flag the replica's answers must have
	Choice     route.Choice
	Conn       *route.Conn // nil once it is lost

	// Reads are those that the primary has not repeated yet. READ COMMITTED needs none.
	Reads []Read
	// Stranded says why the primary's snapshot can never take over, or is "".
	Stranded string
	// Vouched: a failover keeps all rows of the snapshot.
	Vouched bool

	router *route.Router
	locked []string // the tables whose metadata locks the primary holds
	kept   int
	pinged time.Time
}

// Use gives the transaction a connection of the router's. End gives it back.
func (t *Transaction) Use(router *route.Router, choice route.Choice, c *route.Conn) {
	t.router, t.Choice, t.Conn = router, choice, c
	router.Transactions(choice.Address()).Add(1)
}

// Begin opens the replica's transaction. After an error the connection is unusable.
func (t *Transaction) Begin(autocommit bool) error {
	texts := []string{"SET autocommit=0", "SET TRANSACTION ISOLATION LEVEL " + strings.ReplaceAll(string(t.Level), "-", " "), "START TRANSACTION READ ONLY"}
	if t.Level == RepeatableRead {
		texts[2] += ", WITH CONSISTENT SNAPSHOT"
		t.Conn.Snapshot = lease.Now()
	}
	if autocommit {
		texts = texts[1:]
	}
	t.Phase, t.Autocommit, t.pinged = Split, autocommit, time.Now()
	return t.run(texts)
}

func (t *Transaction) run(texts []string) error {
	err := t.Conn.ReadWithin(answerTimeout)
	if err == nil {
		_, err = t.Conn.RunAll(texts)
	}
	t.Conn.Busy = err != nil
	return err
}

// Locks reports whether the primary holds the metadata locks of all the tables.
func (t *Transaction) Locks(tables []string) bool {
	return !slices.ContainsFunc(tables, func(name string) bool { return !slices.Contains(t.locked, name) })
}

// Locked records that it does.
func (t *Transaction) Locked(tables []string) {
	for _, name := range tables {
		if len(t.locked) < maxLocked && !slices.Contains(t.locked, name) {
			t.locked = append(t.locked, name)
		}
	}
}

// Unlocked records that the primary may have released any of its metadata locks.
func (t *Transaction) Unlocked() { t.locked = nil }

// Keep records a read, and copies what it needs. st is nil for a query.
func (t *Transaction) Keep(command []byte, st *prepared.Stmt, sum uint64) {
	if t.Level != RepeatableRead || t.Stranded != "" {
		return
	}
	t.kept += len(command) + readCost
	if st != nil {
		t.kept += len(st.Text) + len(st.Types())
		st = st.Copy(0)
	}
	t.Reads = append(t.Reads, Read{slices.Clone(command), st, sum})
	if t.kept > maxKept {
		t.Strand("its reads so far are too many to repeat")
	}
}

// Strand records that the primary's snapshot can never take over.
func (t *Transaction) Strand(why string) { t.Reads, t.Stranded = nil, why }

// Unseen reports whether the client has seen nothing that the primary's snapshot could contradict.
func (t *Transaction) Unseen() bool { return len(t.Reads) == 0 && t.Stranded == "" }

// Leave ends the replica's transaction, and gives the connection back. The Reads stay.
func (t *Transaction) Leave() {
	c := t.Conn
	if c == nil {
		return
	}
	texts := []string{"ROLLBACK AND NO CHAIN NO RELEASE", "SET autocommit=1"}
	if t.Autocommit {
		texts = texts[:1]
	}
	c.Snapshot = 0
	if c.Busy || c.Private || t.Phase == Split && t.run(texts) != nil {
		t.router.Conns.Drop(c)
	} else {
		t.router.Conns.Put(c)
	}
	t.Conn = nil
	t.router.Transactions(t.Choice.Address()).Add(-1)
}

// End leaves the replica, and forgets the transaction.
func (t *Transaction) End() {
	t.Leave()
	*t = Transaction{}
}
