package ownaccounts

import (
	"sync"

	"github.com/zerokeeper/zero/agent/mysql"
)

// turn lets one whole look come between an applier's failure and its next start.
type turn struct {
	mu      sync.Mutex // a leaf
	working bool
	failure string // the applier's error, as the reconcile loop last saw it
	seen    bool   // a look has dealt with it, or could not
}

// Examines reports whether r's applier has failed and must stay stopped for now, because a start can make the server seem
// errant. That ends with the next look that concludes or fails. It does no I/O. k and r may be nil.
func (k *Restorer) Examines(r *mysql.Replication) bool {
	if k == nil {
		return false
	}
	failure := ""
	if r != nil && !r.Applying() {
		failure = r.SQLError
	}
	standby := k.cfg.Scene().Standby // also before the first look
	t := &k.turn
	t.mu.Lock()
	defer t.mu.Unlock()
	if failure != t.failure {
		t.failure, t.seen = failure, false
	}
	return failure != "" && !t.seen && (standby || t.working)
}

// begin starts a look. end gives the applier back, unless it has failed anew meanwhile.
func (t *turn) begin(working bool) (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.working = working
	failure := t.failure
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.seen = t.failure == failure
	}
}
