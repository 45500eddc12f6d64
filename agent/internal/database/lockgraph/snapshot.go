package lockgraph

import (
	"slices"
	"strings"
	"time"
)

// Snapshot is what a server shows of its sessions and locks.
type Snapshot struct {
	Sessions []Session
	RowWaits []RowWait
	Metadata []Lock // empty if the server does not list them
}

// Session is a connection. The ID 0 stands for the prepared XA transactions that have none.
type Session struct {
	ID                  uint64
	Waits               string // a Lock constant of package api, or empty
	State               string
	Database, Statement string // the statement is empty for an idle session
	Age                 time.Duration
	InTransaction       bool
}

// RowWait says that one session waits for an InnoDB lock of one of the Holders.
type RowWait struct {
	Waiter  uint64
	Holders []uint64
}

// Object is what a metadata lock protects.
type Object struct{ Type, Database, Name string }

func (o Object) String() string { return strings.TrimSuffix(o.Database+"."+o.Name, ".") }

const mariaDBTable = "Table metadata lock"

func (o Object) isTable() bool { return o.Type == "TABLE" || o.Type == mariaDBTable }

// Lock is a metadata lock. Its Mode is in MySQL's spelling.
type Lock struct {
	Session uint64
	Object
	Mode    string
	Pending bool
}

const (
	intention   = "INTENTION_EXCLUSIVE"
	shared      = "SHARED"
	read        = "SHARED_READ"
	write       = "SHARED_WRITE"
	lowWrite    = "SHARED_WRITE_LOW_PRIO"
	upgradable  = "SHARED_UPGRADABLE"
	readOnly    = "SHARED_READ_ONLY"
	noWrite     = "SHARED_NO_WRITE"
	noReadWrite = "SHARED_NO_READ_WRITE"
	exclusive   = "EXCLUSIVE"
)

// excludes has each pair of conflicting modes once, under the stronger mode.
var excludes = map[string][]string{
	shared:      {intention},
	upgradable:  {upgradable},
	readOnly:    {write, lowWrite},
	noWrite:     {write, lowWrite, upgradable, noWrite},
	noReadWrite: {read, write, lowWrite, upgradable, readOnly, noWrite, noReadWrite},
}

func conflict(a, b string) bool {
	return a == exclusive || b == exclusive || slices.Contains(excludes[a], b) || slices.Contains(excludes[b], a)
}
