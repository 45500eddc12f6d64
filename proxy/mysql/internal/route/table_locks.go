package route

import (
	"regexp"
	"slices"
	"sync/atomic"

	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/lease"
)

// TableLocks counts the sessions that hold a LOCK TABLES ... WRITE on the primary, or are about to. The lock is not
// replicated, but each write under it is, so a replica shows half-done work for which a reader of the primary would wait.
// Views and triggers lock further tables, so names do not matter. The zero value is ready.
type TableLocks struct {
	holders  atomic.Int64
	taken    atomic.Uint64
	released atomic.Int64 // a lease.Instant
}

// Unlocked is a moment without a lock.
type Unlocked struct {
	// Since is when the latest lock ended. A replica must have all writes before it, whatever staleness the user accepts.
	Since lease.Instant

	locks *TableLocks
	taken uint64
}

// Free reports whether no session has a lock now.
func (l *TableLocks) Free() (Unlocked, bool) {
	taken := l.taken.Load() // first, because Locker.Take raises it last
	free := l.holders.Load() == 0
	return Unlocked{lease.Instant(l.released.Load()), l, taken}, free
}

// Lasts reports whether no session has asked for a lock since.
func (u Unlocked) Lasts() bool { return u.locks.taken.Load() == u.taken }

// Locker is one session's part in TableLocks. The zero value holds nothing.
type Locker struct {
	held    *TableLocks
	running bool // the command that takes the lock has no answer yet, and may still move to another connection
	stored  bool // a variable or a PREPAREd statement may hold a LOCK TABLES
	hidden  bool // the session may have a lock that its state does not show
}

var (
	writeWord = regexp.MustCompile(`(?i)WRITE\b`)
	lockWords = regexp.MustCompile(`(?i)\bLOCK\s+TABLES?\b`)
)

func has(info *sqltext.Analysis, want sqltext.Effect) bool {
	return slices.ContainsFunc(info.Effects, func(effects []sqltext.Effect) bool { return slices.Contains(effects, want) })
}

// Watch looks for a LOCK TABLES in a text or in parameters that dynamic SQL may run, now or later.
func (k *Locker) Watch(info *sqltext.Analysis, text []byte) {
	stores := info.Dynamic || slices.ContainsFunc(info.Effects, func(effects []sqltext.Effect) bool { return slices.ContainsFunc(effects, storesText) })
	k.stored = k.stored || stores && lockWords.Match(text)
}

// Wants reports whether a text may lock a table for writing. whole is false if it is only the beginning.
func (k *Locker) Wants(info *sqltext.Analysis, text []byte, whole bool) bool {
	if k.stored && info.Dynamic { // it may run the LOCK TABLES that Watch has seen
		return true
	}
	return has(info, sqltext.Effect{Kind: sqltext.EffTableLocks}) && (!whole || text == nil || writeWord.Match(text))
}

func storesText(e sqltext.Effect) bool {
	return e.Kind == sqltext.EffPrepare || e.Kind == sqltext.EffPin || e.Key != "" && e.Key[0] == '@'
}

// Take counts the session before it sends such a command. Answered must follow.
func (k *Locker) Take(l *TableLocks) {
	if k.held != l {
		k.Release()
		k.held = l
		l.holders.Add(1)
		l.taken.Add(1)
	}
	k.running = true
}

// Holds reports whether the session counts.
func (k *Locker) Holds() bool { return k.held != nil }

// Answered follows each command of a session that counts. locked says whether the session's state shows table locks.
func (k *Locker) Answered(info *sqltext.Analysis, succeeded, locked bool) {
	switch {
	case k.running && (info.Dynamic || info.Opaque && !succeeded):
		k.hidden = true
	case succeeded && (info.Class == sqltext.ClassBegin || has(info, sqltext.Effect{Kind: sqltext.EffTableUnlock})):
		k.hidden = false
	}
	k.running = false
	if !locked && !k.hidden {
		k.Release()
	}
}

// Lose records that the session's server connection has ended or was reset.
func (k *Locker) Lose() {
	k.hidden = false
	if !k.running {
		k.Release()
	}
}

// Release stops counting the session.
func (k *Locker) Release() {
	l := k.held
	if l == nil {
		return
	}
	for before := l.released.Load(); !l.released.CompareAndSwap(before, int64(lease.Now())); {
		before = l.released.Load()
	}
	l.holders.Add(-1)
	k.held = nil
}
