package sqltext

import "strings"

// Role is what a text needs of the snapshot of a read-only transaction, in a session without temporary tables.
type Role uint8

const (
	// RoleSnapshot may read rows of the snapshot, or change a setting that reads depend on. Any doubt gives this role.
	RoleSnapshot Role = iota
	// RoleNoTables neither takes a snapshot nor reads one.
	RoleNoTables
	// RoleAside has the same answer under any snapshot: a write, which the server refuses, or a savepoint. A locking read is
	// none, because it may read a view from the snapshot.
	RoleAside
	// RoleUnlocks is ROLLBACK TO, which releases the metadata locks that were taken since the savepoint.
	RoleUnlocks
	// RoleBegins ends any transaction, and starts one that has no snapshot yet.
	RoleBegins
	// RoleEnds ends the transaction if it succeeds. It may start another.
	RoleEnds
)

// outline is what RoleOf needs of a statement's words.
type outline struct {
	first, second             string
	selects                   int
	tables, consistent, doubt bool
}

func (m Mode) outlineOf(text []byte) (o outline) {
	c := classifier{lexer: lexer{text: text, mode: m}}
	previous := ""
	c.advance()
	for i := 0; c.tok.kind != tokEnd; i++ {
		word := c.upper()
		switch i {
		case 0:
			o.first = word
		case 1:
			o.second = word
		}
		if word == "SELECT" || word == "TABLE" && o.first != "SHOW" {
			o.selects++
		}
		o.tables = o.tables || word == "TABLE" || previous == "FROM" && word != "DUAL"
		o.consistent, o.doubt = o.consistent || word == "CONSISTENT", o.doubt || c.tok.conditional
		previous = word
		c.advance()
	}
	o.doubt = o.doubt || c.broken || o.first == "SET" && o.second == "STATEMENT"
	return o
}

// RoleOf returns the role of a whole text. a is its Analysis.
func (m Mode) RoleOf(text []byte, a *Analysis) Role {
	if a.Count != 1 || a.Opaque || a.Unseen != "" {
		return RoleSnapshot
	}
	o := m.outlineOf(text)
	switch {
	case o.doubt:
		return RoleSnapshot
	case a.Ends(0), a.Class == ClassBegin && o.consistent:
		return RoleEnds
	case a.Class == ClassBegin:
		return RoleBegins
	case a.Effects != nil && changesReads(a.Effects[0]):
		return RoleSnapshot
	case a.Class == ClassDML && !mayBeginQuery(o.first):
		return RoleAside
	}
	switch o.first {
	case "ROLLBACK":
		return RoleUnlocks
	case "SAVEPOINT", "RELEASE":
		return RoleAside
	case "KILL", "GET", "PREPARE", "DEALLOCATE", "UNLOCK", "SHOW", "DESCRIBE", "DESC":
		if o.selects == 0 {
			return RoleNoTables
		}
	case "SELECT", "DO", "SET":
		if !o.tables {
			return RoleNoTables
		}
	}
	return RoleSnapshot
}

// changesReads reports whether a plain read may have another answer after these effects.
func changesReads(effects []Effect) bool {
	for _, e := range effects {
		switch e.Kind {
		case EffUserLock, EffUserUnlock, EffUserUnlockAll, EffTableUnlock, EffPrepare, EffDeallocate, EffLastInsertID, EffSavepoint:
		case EffSet, EffCapture, EffOneShot:
			if !strings.HasPrefix(e.Key, "@") && e.Key != "transaction access" && forNextTransaction[e.Key] != "transaction access" {
				return true
			}
		default:
			return true
		}
	}
	return false
}

// mayBeginQuery reports whether a statement with this first word may only read, whatever its Class.
func mayBeginQuery(first string) bool {
	switch first {
	case "SELECT", "WITH", "SET", "DO", "":
		return true
	}
	return false
}
