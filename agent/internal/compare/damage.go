package compare

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
)

var (
	// A table's file or tablespace is missing, discarded, marked as crashed or corrupt, or its engine cannot read it.
	unreadable = []uint16{29, 126, 127, 130, 144, 145, 1016, 1017, 1024, 1030, 1033, 1034, 1194, 1195, 1296, 1712, 1812, 1814, 1877, 1932}
	// Some of those errors also pass on an interruption, a lock, or a lack of memory, file descriptors or disk space.
	passingCause = regexp.MustCompile(`(?i)\berr(or|no|code):? (4|11|12|23|24|28|128|146|147|149)\b`)
)

// damaged reports whether some server's error blames the stored table.
func damaged(err error) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return slices.ContainsFunc(joined.Unwrap(), damaged)
	}
	return isOneOf(err, unreadable) && !passingCause.MatchString(err.Error())
}

// compareDamaged follows a read that has met a damaged table. It reports a difference if only some servers fail again, and
// compares the others.
func (c *slice) compareDamaged(ctx context.Context, o object) error {
	faults, err := c.readAgain(ctx, o)
	if err != nil {
		return err
	}
	fault := errors.Join(faults...)
	if fault == nil { // MyISAM and Aria may repair a table when they open it
		return c.compareTable(ctx, o)
	}
	all := c.servers
	var sound []*server
	var broken []string
	for i, s := range all {
		if faults[i] == nil {
			sound = append(sound, s)
		} else {
			broken = append(broken, s.address)
		}
	}
	if len(sound) == 0 {
		return fault
	}
	// No two errors are equal, so damaged servers never form a majority.
	c.differs(api.DataDifference{Kind: api.DifferentRows, Sides: sidesOf(all, faults), Absent: broken, Detail: reason(fmt.Errorf("it cannot be read on %w", fault))})
	if faults[0] != nil { // only the primary's locks can confirm a difference between the replicas
		return fault
	}
	defer func() { c.servers = all }()
	c.servers = sound
	return c.compareObject(ctx, entry{object: o})
}

// readAgain reads the chunk at the cursor in a period without DDL on the table. For each server it returns the damage, or nil.
func (c *slice) readAgain(ctx context.Context, o object) ([]error, error) {
	period, err := watchDDL(ctx, c.logins, c.servers[0])
	if err != nil {
		return nil, err
	}
	defer period.end()
	faults, err := abreast(ctx, c.servers, lagLimit, func(s *server) (fault, err error) {
		if err = c.readChunk(ctx, s, o); damaged(err) {
			return err, nil
		}
		return nil, err
	})
	if err != nil {
		return nil, err
	}
	return faults, period.spared(ctx, o, nil)
}

func (c *slice) readChunk(ctx context.Context, s *server, o object) error {
	t, err := s.describe(ctx, o)
	if err != nil || !t.exists() {
		return err
	}
	if err := t.readable(); err != nil {
		return err
	}
	after, size := point(""), firstChunk
	if c.at.Key == digest(t.key) && t.key.fits(c.at.After) {
		after, size = c.at.After, c.at.Size
	}
	upTo, err := t.border(ctx, s, after, size)
	if err == nil {
		_, err = t.sum(ctx, s, t.key.between(after, upTo))
	}
	if err == nil && t.keyed() { // a scan of a truncated MyISAM file just ends early, and only a read through the index fails
		_, err = t.list(ctx, s, t.key.between(after, upTo))
	}
	return err
}
