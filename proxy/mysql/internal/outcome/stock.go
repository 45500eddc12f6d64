package outcome

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/markers"
)

const (
	batch      = 32 // rows that one commit claims
	claimTries = 16 // batches that one claim looks at

	// An owner's last use of a row and its doubt both end long before another proxy may take the row, even if their clocks differ.
	maxIdle = markers.Abandoned / 4
	// maxDoubt bounds the examination of a marker.
	maxDoubt = time.Hour

	claimPause = time.Second // after a refusal, so that a missing table costs no login for each commit
)

var errFull = errors.New("other proxies have used all rows that were tried within the last day")

// ErrClaimUnanswered means that a claim's connection has failed, so the server may be dead.
var ErrClaimUnanswered = errors.New("the server did not answer")

// Marker is a row that this process owns. One transaction at a time has it.
type Marker struct {
	stock                *Stock
	slot, owner, commits int64
	used                 int64     // as in the row, in Unix seconds
	freed                time.Time // the row has not changed since
}

// Stock holds the markers of one server account in one host group. Sessions share it, so that a short session claims no row.
type Stock struct {
	table    string
	claiming chan struct{} // held during a claim
	latest   atomic.Pointer[knownCommit]

	wantsID     atomic.Bool
	unwantedIDs atomic.Int64

	mu      sync.Mutex
	free    []*Marker // the longest unused first, so that a replica can apply neighbouring transactions in parallel
	retired []*Marker // not in doubt, but with an unknown count, or locked by an abandoned connection
	refusal error     // of the latest claim
	refused time.Time
}

// Stocks holds a proxy's stocks. The zero value is ready for use.
type Stocks struct{ all sync.Map }

// Of returns the stock of a server account.
func (s *Stocks) Of(group, account string) *Stock {
	stock, ok := s.all.Load([2]string{group, account})
	if !ok {
		stock, _ = s.all.LoadOrStore([2]string{group, account}, &Stock{table: markers.Table(account), claiming: make(chan struct{}, 1)})
	}
	return stock.(*Stock)
}

// Take returns a free marker. Without one it returns the error of a recent claim, or nothing if Claim is due.
func (s *Stock) Take() (*Marker, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.free) > 0 {
		m := s.free[0]
		s.free = s.free[1:]
		if time.Since(time.Unix(m.used, 0)) < maxIdle {
			return m, nil
		}
		s.retired = append(s.retired, m)
	}
	if time.Since(s.refused) < claimPause {
		return nil, s.refusal
	}
	return nil, nil
}

// release ends a transaction's use of the marker. known says that the row is unlocked, and has the count m.commits.
func (m *Marker) release(known bool) {
	s := m.stock
	m.freed = time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if known {
		s.free = append(s.free, m)
	} else {
		s.retired = append(s.retired, m)
	}
}

// distrust retires all free markers. What has changed one row, such as a rewind or TRUNCATE, has changed the others too.
func (s *Stock) distrust() {
	s.latest.Store(nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free, s.retired = nil, append(s.retired, s.free...)
}

// Connect runs work on a new connection of the account to the primary, and closes that connection when ctx ends.
type Connect func(ctx context.Context, work func(*backend.Conn) error) error

// Claim is Take, after it has claimed more rows if no other session has done so meanwhile.
func (s *Stock) Claim(ctx context.Context, connect Connect) (*Marker, error) {
	select {
	case s.claiming <- struct{}{}:
		defer func() { <-s.claiming }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if m, err := s.Take(); m != nil || err != nil {
		return m, err
	}
	var got []*Marker
	err := connect(ctx, func(b *backend.Conn) (err error) {
		if err = setUp(b); err == nil {
			got, err = s.reclaim(b)
		}
		for try := 0; err == nil && len(got) == 0; try++ {
			if try == claimTries {
				return errFull
			}
			got, err = s.claimBatch(b, rand.Int64N(markers.Slots/batch)*batch)
		}
		return err
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		err = fmt.Errorf("claim rows of %s: %w", s.table, err)
		// A dead or read-only server says nothing about the next primary.
		if code := codeOf(err); code != 0 && code != packet.CodeReadOnly || errors.Is(err, errFull) || errors.Is(ctx.Err(), context.DeadlineExceeded) {
			s.refusal, s.refused = err, time.Now()
		} else if code == 0 && ctx.Err() == nil {
			err = fmt.Errorf("%w: %w", ErrClaimUnanswered, err)
		}
		return nil, err
	}
	s.free = append(s.free, got[1:]...)
	return got[0], nil
}

// reclaim gives a batch of retired rows a new owner, so that no statement of their past can match them any more. It abandons
// the rows that are still locked.
func (s *Stock) reclaim(b *backend.Conn) ([]*Marker, error) {
	var slots, owners []int64
	s.mu.Lock()
	if len(s.retired) >= batch/2 {
		for _, m := range s.retired[:min(batch, len(s.retired))] {
			slots, owners = append(slots, m.slot), append(owners, m.owner)
		}
		s.retired = s.retired[len(slots):]
	}
	s.mu.Unlock()
	if slots == nil {
		return nil, nil
	}
	rows, err := numbers(b, 2, fmt.Sprintf("SELECT slot,owner FROM %s FORCE INDEX (PRIMARY) WHERE slot IN (%s) FOR UPDATE SKIP LOCKED", s.table, join(slots)))
	var own []int64
	for _, row := range rows {
		if i := slices.Index(slots, row[0]); i >= 0 && owners[i] == row[1] {
			own = append(own, row[0])
		}
	}
	if own == nil {
		return nil, err
	}
	return s.own(b, own, "owner IN ("+join(owners)+")")
}

// claimBatch claims the missing and the abandoned rows from first on. It reads them first, so that it locks no row in use.
func (s *Stock) claimBatch(b *backend.Conn, first int64) ([]*Marker, error) {
	abandoned := fmt.Sprint("used<", time.Now().Add(-markers.Abandoned).Unix())
	taken, err := numbers(b, 1, fmt.Sprintf("SELECT slot FROM %s WHERE slot BETWEEN %d AND %d AND NOT (%s)", s.table, first, first+batch-1, abandoned))
	if err != nil || len(taken) >= batch {
		return nil, err
	}
	var slots []int64
	for slot := first; slot < first+batch; slot++ {
		if !slices.ContainsFunc(taken, func(row []int64) bool { return row[0] == slot }) {
			slots = append(slots, slot)
		}
	}
	return s.own(b, slots, abandoned)
}

// own gives a new owner to those of the slots whose row is missing or meets the condition.
func (s *Stock) own(b *backend.Conn, slots []int64, condition string) (got []*Marker, _ error) {
	owner, now := rand.Int64(), time.Now().Unix()
	var values []string
	for _, slot := range slots {
		values = append(values, fmt.Sprintf("(%d,%d,0,0,%d)", slot, owner, now))
	}
	if _, err := run(b, fmt.Sprintf("INSERT INTO %s (slot,owner,commits,bars,used) VALUES %s ON DUPLICATE KEY UPDATE "+
		"owner=IF(%s,%d,owner),used=IF(owner=%[4]d,%d,used)", s.table, strings.Join(values, ","), condition, owner, now)); err != nil {
		return nil, err
	}
	rows, err := numbers(b, 2, fmt.Sprintf("SELECT slot,commits FROM %s WHERE slot IN (%s) AND owner=%d", s.table, join(slots), owner))
	for _, row := range rows {
		got = append(got, &Marker{stock: s, slot: row[0], owner: owner, commits: row[1], used: now, freed: time.Now()})
	}
	return got, err
}

func join(list []int64) string {
	texts := make([]string, len(list))
	for i, n := range list {
		texts[i] = strconv.FormatInt(n, 10)
	}
	return strings.Join(texts, ",")
}
