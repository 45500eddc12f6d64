package binlog

import (
	"errors"
	"io"

	"github.com/zerokeeper/zero/transport/gtid"
)

// Collector gathers MySQL's GTIDs into a set. The zero value is empty.
type Collector struct {
	ranges []gtid.Range
	open   map[[2]string]int // the newest range of each UUID and tag
}

// Add adds a transaction. An anonymous one makes the set unknown.
func (c *Collector) Add(g MySQLGTID) {
	stream := [2]string{g.UUID, g.Tag}
	if i, ok := c.open[stream]; ok && c.ranges[i].Last+1 == g.Number {
		c.ranges[i].Last++
		return
	}
	if c.open == nil {
		c.open = map[[2]string]int{}
	}
	c.open[stream] = len(c.ranges)
	c.ranges = append(c.ranges, gtid.Range{UUID: g.UUID, Tag: g.Tag, First: g.Number, Last: g.Number})
}

// Set returns the transactions so far.
func (c *Collector) Set() gtid.Set { return gtid.MySQLOf(c.ranges...) }

// In reports whether a set has the transaction.
func (g MySQLGTID) In(set gtid.Set) bool {
	for r := range set.Ranges() {
		if r.First <= g.Number && g.Number <= r.Last && r.UUID == g.UUID && r.Tag == g.Tag {
			return true
		}
	}
	return false
}

// Sets describes a whole binary log file of MySQL.
type Sets struct {
	Before    gtid.Set // see Reader.Before
	Own       gtid.Set // the whole transactions in the file
	Anonymous int      // further whole transactions, which have no GTID
	InUse     bool     // the server has not closed the file: it still writes, or it has crashed
	Torn      bool     // the file ends inside an event or a transaction
	End       int64    // the offset after the last whole transaction; 0 without any
}

// ErrNotMySQL means that MariaDB wrote a log.
var ErrNotMySQL = errors.New("the binary log is not MySQL's")

// ReadSets reads a file of MySQL to its end, and checks every checksum. A torn end is no error, but damage is.
func ReadSets(in io.Reader) (Sets, error) {
	r, err := NewReader(in)
	if err != nil {
		return Sets{}, err
	}
	if !r.mySQL {
		return Sets{}, ErrNotMySQL
	}
	s := Sets{InUse: r.inUse}
	var own Collector
	t, err := r.Next()
	for ; err == nil; t, err = r.Next() {
		s.End = t.To
		if t.MySQL.Number == 0 {
			s.Anonymous++
		} else {
			own.Add(t.MySQL)
		}
	}
	if s.Torn = errors.Is(err, ErrTruncated); err != io.EOF && !s.Torn {
		return Sets{}, err
	}
	s.Before, s.Own = r.Before(), own.Set()
	return s, s.Before.Err()
}
