package backup

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// maxRuns ends a segment, which bounds its outline. Only servers that write at the same time make so many.
const maxRuns = 512

// tally sums up the transactions of a segment.
type tally interface {
	add(binlog.Transaction)
	full() bool // the segment must end
	result() (after gtid.Set, outline string)
}

// stateTally is the tally of a MariaDB segment.
type stateTally struct {
	*outline
	state mysql.GTIDState
}

func (s stateTally) add(t binlog.Transaction) {
	s.state[mysql.Origin{Domain: t.GTID.Domain, Server: t.GTID.Server}] = t.GTID.Seq
	s.outline.add(t)
}

func (s stateTally) result() (gtid.Set, string) { return s.state.Set(), s.outline.String() }

// outline collects the runs of a MariaDB segment. A run is one server's transactions in a domain, up to another server's.
// The nil outline collects nothing.
type outline struct {
	limit   int                     // runs that fill the outline; 0: no limit
	runs    [][2]binlog.Transaction // the first and the last of each
	changes bool                    // a domain has several runs
}

// outline returns nil for plain text, which a reader can scan itself.
func (a Archive) outline(limit int) *outline {
	if a.Keys.Recipients() == "" {
		return nil
	}
	return &outline{limit: limit}
}

func (o *outline) full() bool { return o != nil && o.changes && o.limit > 0 && len(o.runs) >= o.limit }

func (o *outline) add(t binlog.Transaction) {
	if o == nil {
		return
	}
	for i, run := range slices.Backward(o.runs) {
		if run[0].GTID.Domain != t.GTID.Domain {
			continue
		}
		if run[0].GTID.Server == t.GTID.Server {
			o.runs[i][1] = t
			return
		}
		o.changes = true
		break
	}
	o.runs = append(o.runs, [2]binlog.Transaction{t, t})
}

// String returns words of the form GTID@SECONDS. It returns nothing if the states before and after the segment tell as much.
func (o *outline) String() string {
	if o == nil || !o.changes {
		return ""
	}
	var words []string
	for _, run := range o.runs {
		for _, t := range run {
			words = append(words, fmt.Sprintf("%s@%d", t.GTID, t.Time.Unix()))
		}
	}
	return strings.Join(slices.Compact(words), " ")
}

// Landmarks returns the first and the last transaction of each writer's turn, with only their GTIDs and times.
// They let a reader without the key follow a failover. Only an encrypted segment in which a domain's writer changes has any.
func (s Segment) Landmarks() (marks []binlog.Transaction, err error) {
	if s.MySQL() {
		return nil, nil
	}
	for word := range strings.FieldsSeq(s.Outline) {
		id, stamp, _ := strings.Cut(word, "@")
		g, badID := mysql.ParseGTID(id)
		seconds, badStamp := strconv.ParseInt(stamp, 10, 64)
		if badID != nil || badStamp != nil {
			return nil, fmt.Errorf("%s of %s: %w: its manifest's outline has the word %.60q", s.File, s.Server, store.ErrCorrupt, word)
		}
		marks = append(marks, binlog.Transaction{GTID: g, Time: time.Unix(seconds, 0).UTC()})
	}
	return marks, nil
}
