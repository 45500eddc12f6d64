package sqltext

// Class ranks statements by their effect. A text of several statements gets the highest class.
type Class uint8

const (
	// ClassSession changes at most the session. It opens no transaction, even with autocommit off.
	ClassSession Class = iota
	// ClassRead reads. With autocommit off it opens a transaction.
	ClassRead
	// ClassBegin starts a transaction.
	ClassBegin
	// ClassDML is one INSERT, UPDATE, DELETE or REPLACE: with autocommit on, it leaves no transaction behind even
	// when it fails.
	ClassDML
	// ClassWrite is everything else, including unknown statements.
	ClassWrite
)

// Leftover is a set of values that a statement leaves on its connection, and that no OK packet carries.
type Leftover uint8

const (
	LeftCounts          Leftover = 1 << iota // FOUND_ROWS() and ROW_COUNT()
	LeftSequence                             // LASTVAL()
	LeftInsertID                             // LAST_INSERT_ID() after RETURNING, or set by an expression
	LeftReportedID                           // LAST_INSERT_ID() after an OK packet with an id, which the client may have supplied
	LeftWarnings                             // SHOW WARNINGS
	LeftUnnamedSequence                      // LASTVAL() of any sequence, which a default or a trigger may have advanced
	LeftUnnamedVariable                      // any user variable, which a trigger or a view may have assigned
	LeftGTID                                 // MariaDB's @@last_gtid
)

type effectKind uint8

const (
	EffSet           effectKind = iota // the statement Text sets Key
	EffCapture                         // only the server knows the value of Key
	EffOneShot                         // Text sets Key for the next transaction or statement only
	EffUse                             // Key is the current database
	EffDropDatabase                    // Key was dropped
	EffTempTable                       // temporary table Key was created
	EffDropTable                       // table Key, temporary or not, was dropped
	EffUserLock                        // GET_LOCK(Key)
	EffUserUnlock                      // RELEASE_LOCK(Key)
	EffUserUnlockAll                   // RELEASE_ALL_LOCKS()
	EffTableLocks                      // LOCK TABLES, or FLUSH TABLES t WITH READ LOCK or FOR EXPORT
	EffGlobalLock                      // FLUSH TABLES WITH READ LOCK, without a list of tables
	EffTableUnlock                     // UNLOCK TABLES
	EffPrepare                         // PREPARE Key; Text replays it
	EffDeallocate                      // DEALLOCATE PREPARE Key
	EffPin                             // the session cannot move; Text is the reason. With Key, until that statement is deallocated
	EffLastInsertID                    // SET last_insert_id; Text is the number
	EffRenameTable                     // a table, temporary or not, has another name
	EffSavepoint                       // SAVEPOINT
	EffXAStart                         // XA START
	EffXAFinish                        // XA PREPARE, XA COMMIT or XA ROLLBACK
)

// KeyDatabase is the key of an EffCapture after which the session may have no current database.
const KeyDatabase = "DATABASE()"

// Effect is a change that a successful statement makes to the session, as far as the text shows.
type Effect struct {
	Kind      effectKind
	Key, Text string
}

// killTarget is a KILL by connection id.
type killTarget struct {
	ID         uint64
	Query      bool // KILL QUERY: the connection stays
	Self       bool // the id is CONNECTION_ID(), and ID is 0
	start, end int  // position of the number in the text
}

// statement is one of the statements of a text.
type statement struct {
	class   Class
	effects []Effect
	ddl     bool // a name before a parenthesis is defined there, not called

	ends         bool // see Analysis.Ends
	neverCommits bool // see Analysis.NeverCommits
	counting     counting
}

// Analysis describes the text of a COM_QUERY or COM_STMT_PREPARE.
type Analysis struct {
	Class Class
	// Effects of each statement, in order. nil when none has any.
	Effects [][]Effect
	// Opaque: a statement runs hidden statements (CALL, EXECUTE), so results cannot be matched with
	// statements.
	Opaque bool
	// Unseen names a routine or statement that may change the session invisibly; "" if there is
	// none.
	Unseen string
	// Leaves are the values that the text leaves on the connection. Reads are those that it needs from earlier commands.
	Leaves, Reads Leftover
	// Counts tells FOUND_ROWS() from ROW_COUNT(), which share LeftCounts.
	Counts countsUse
	// Variables are the keys of the user variables that the text needs from earlier commands.
	// Sequences are the quoted names of the sequences whose last values it needs.
	Variables, Sequences []string
	// Dynamic: the text runs hidden statements outside a routine, so their sql_mode stays.
	Dynamic bool
	// Announces: the text has a SET or a SHOW, for which a server may report a session change. MariaDB also reports
	// one for ANALYZE, OPTIMIZE and REPAIR TABLE, which get their GTID before their rows end.
	Announces bool
	// SeesTrackers: the text may read or set session_track_state_change, session_track_transaction_info or
	// session_track_system_variables.
	SeesTrackers bool
	// CountedOn: the text opens a transaction or changes the session, so later statements may
	// depend on it.
	CountedOn bool
	Count     int // of statements
	Kill      *killTarget
	// Kills: one of the statements is a KILL, in any form.
	Kills bool
	// Locks are the names in the calls of GET_LOCK. Unlocks counts the calls of RELEASE_LOCK and RELEASE_ALL_LOCKS.
	Locks      []LockName
	Unlocks    int
	UnlocksAll bool
	// SeesFence: the text may read whether its server is read-only or replicates.
	SeesFence     bool
	CalcFoundRows bool
	// Returning: the text has the word RETURNING, so a write may end with rows.
	Returning bool
	// NeverCommits: inside a transaction, no statement of the text makes a change permanent.
	NeverCommits bool
	// Executes is the key of the PREPAREd statement that the text begins by executing, or "".
	Executes string

	ends uint64 // a bit for each of the first 64 statements
}

// Ends reports whether a statement, counted from 0, is known to end any transaction when it succeeds.
func (a *Analysis) Ends(statement int) bool { return a.ends>>statement&1 != 0 }

// NeedsTicket reports whether the text, sent outside a transaction, may write or open a
// transaction.
func (a *Analysis) NeedsTicket(autocommit bool) bool {
	return a.Class >= ClassBegin || a.Class == ClassRead && !autocommit
}

// Repeatable reports whether an unanswered text is safe to retry on a new connection. All effects
// of such a text end with the old connection.
func (a *Analysis) Repeatable() bool { return a.Class <= ClassBegin }

// Settled reports whether, with autocommit on, a failure of the text cannot leave a new transaction
// open.
func (a *Analysis) Settled() bool {
	return a.Class == ClassRead || a.Class == ClassSession || a.Class == ClassDML && a.Count == 1
}

// Analyses for commands without SQL text.
var (
	InfoSession = &Analysis{Class: ClassSession, Count: 1}
	InfoRead    = &Analysis{Class: ClassRead, Count: 1}
	InfoWrite   = &Analysis{Class: ClassWrite, Count: 1}
)
