package load

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"
)

// readsPerSession is small, so that logins and logouts also fall into a switch, and a proxy's pool changes hands.
const readsPerSession = 4

// Reads is what the readers have seen.
type Reads struct {
	Answered int
	Stale    []int64   // writes that a read missed, although they were acknowledged before it began
	Failures []Failure // all of the kind Other
}

// Reads returns what the readers have seen so far.
func (l *Load) Reads() Reads {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Reads{l.reads.Answered, slices.Clone(l.reads.Stale), slices.Clone(l.reads.Failures)}
}

// read asks for the newest acknowledged write at every interval, until ctx ends.
func (l *Load) read(ctx context.Context, db *sql.DB) {
	w := &writer{db: db}
	defer w.drop()
	for i := 1; ; i++ {
		select {
		case <-ctx.Done():
			return
		case <-time.After(l.cfg.Every):
		}
		newest, parts := l.newest(), 0
		attempt, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.cfg.Timeout)
		err := w.connect(attempt)
		if err == nil {
			err = w.conn.QueryRowContext(attempt, fmt.Sprintf("SELECT COUNT(*) FROM %s WHERE op = %d", Table, newest.Op)).Scan(&parts)
		}
		cancel()
		l.noteRead(newest, parts, err)
		if err != nil || i%readsPerSession == 0 {
			w.drop()
		}
	}
}

// newest returns the last acknowledged write. Before the first one, it returns a write without rows.
func (l *Load) newest() Ack {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.acks) == 0 {
		return Ack{}
	}
	return l.acks[len(l.acks)-1]
}

func (l *Load) noteRead(of Ack, parts int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.reads.Failures = append(l.reads.Failures, Failure{At: time.Now(), Kind: Other, Err: err})
		return
	}
	l.reads.Answered++
	if parts < of.Parts {
		l.reads.Stale = append(l.reads.Stale, of.Op)
	}
}
