package change

// Kind is what a statement does.
type Kind string

// The kinds of changes.
const (
	Insert   Kind = "insert"
	Update   Kind = "update"
	Delete   Kind = "delete"
	Truncate Kind = "truncate"
	Create   Kind = "create"
	Alter    Kind = "alter"
	Rename   Kind = "rename"
	Drop     Kind = "drop"
	Account  Kind = "account" // users, roles and grants
	Other    Kind = "other"
)

// ChangesRows reports whether k is an insert, an update or a delete.
func (k Kind) ChangesRows() bool { return k == Insert || k == Update || k == Delete }

// Kinds lists every kind.
var Kinds = []Kind{Insert, Update, Delete, Truncate, Create, Alter, Rename, Drop, Account, Other}

// The objects with a meaning for a search. Routines, triggers and events have their keyword in lower case.
const (
	Table    = "table" // also a view or a sequence
	Database = "database"
)

// Change is one effect of a statement.
type Change struct {
	Kind           Kind
	Object         string // empty: the change concerns nothing inside a database, or is Unknown
	Database, Name string
	Unknown        bool   // the log does not tell which tables changed
	Statement      string // shortened, and without values and comments; empty if the log has only rows
	AsText         bool   // rows changed through the statement's text, so the log omits what its triggers and functions did
}
