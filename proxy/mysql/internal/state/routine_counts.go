package state

import (
	"errors"
	"strconv"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// maxRoutineCount bounds a count that is reproduced for a routine, because most routines never read it.
const maxRoutineCount = 1 << 16

const countsQuery = "SELECT CAST(FOUND_ROWS() AS BINARY),CAST(ROW_COUNT() AS BINARY) LIMIT 1"

// countOneRow leaves a ROW_COUNT() of 1.
const countOneRow = "SELECT NULL LIMIT 1 INTO @zero_row_count"

// countingBlocks set both counts on MariaDB, where a block's ROW_COUNT() is the sum of its statements' counts.
// The second has the syntax of sql_mode=ORACLE.
var countingBlocks = []string{
	"BEGIN NOT ATOMIC DECLARE i INT DEFAULT 0; DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END; WHILE i<%d DO SELECT i+1 INTO i LIMIT 1; END WHILE; %s; END",
	"DECLARE i INT:=0; BEGIN WHILE i<%d LOOP SELECT i+1 INTO i LIMIT 1; END LOOP; %s; EXCEPTION WHEN NO_DATA_FOUND THEN NULL; END",
}

// NeedsCounts reports whether x is a routine or dynamic SQL that may read the FOUND_ROWS() or ROW_COUNT() which the previous
// statement left on another connection. It is false while a one-time setting is pending, because RestoreCounts could use that up.
func (s *State) NeedsCounts(x *Statement) bool {
	return s.savedCounts != nil && x.Info.Unseen != "" && !s.nextTransaction && len(s.once) == 0
}

// saveCountsFor precedes readBack, so that a routine gets the counts of a statement such as SELECT ... INTO @a.
func (in Inspector) saveCountsFor(x *Statement) {
	s := in.state
	if !s.Unpins || x.Info.Unseen == "" || !s.changedRows || s.savedCounts != nil || !in.usable() {
		return
	}
	if row, err := s.found.read(in.conn, countsQuery, 2, in.questionTimeout()); err == nil {
		s.savedCounts = []string{string(row[0]), string(row[1])}
	} else if !isRefusal(err) {
		_ = in.conn.Net.Close() // the next statement reports the loss
	}
}

// RestoreCounts gives the connection those counts, and the trackers for the command. It returns only errors of the connection.
func (rs Restorer) RestoreCounts(x *Statement, trackers packet.Trackers) error {
	s := rs.state
	counts := s.savedCounts
	found, foundErr := strconv.ParseUint(counts[0], 10, 64)
	changed, changedErr := strconv.ParseInt(counts[1], 10, 64)
	if foundErr != nil || found > MaxFoundRows || found > maxRoutineCount && !s.found.wanted {
		found = 0
	}
	if changedErr != nil || changed > maxRoutineCount {
		changed = 0
	}
	if x.Info.Counts.ReadsFoundRows && !rs.conn.MariaDB { // MySQL cannot be given both counts
		changed = -1
	}
	if err := rs.conn.SetTrackers(trackers); err != nil { // first, because that SET changes ROW_COUNT()
		return err
	}
	err := rs.setCounts(found, changed)
	if _, refused := errors.AsType[*packet.Error](err); refused {
		s.cfg.Log.Warn("cannot restore FOUND_ROWS() and ROW_COUNT() for a routine", "address", rs.conn.Primary.Address, "error", err)
	} else if err != nil {
		return err
	}
	return rs.conn.ReadWithin(s.cfg.AnswerTimeout)
}

// setCounts changes no table. On MySQL it therefore cannot set a ROW_COUNT() above 1.
func (rs Restorer) setCounts(found uint64, changed int64) error {
	b := rs.conn
	if err := b.ReadWithin(rs.state.cfg.ReadTimeout); err != nil {
		return err
	}
	var err error
	switch query := CountingQuery(found); {
	case changed > 0 && b.MariaDB:
		for _, block := range countingBlocks {
			_, err = b.RunAll([]string{countingBlock(block, found, changed)})
			if e, refused := errors.AsType[*packet.Error](err); !refused || e.State != "42000" { // not a syntax error
				break
			}
		}
	case changed == 1: // MySQL leaves FOUND_ROWS() undefined after a write
		_, err = b.RunAll([]string{countOneRow})
	default:
		if _, err = b.Query(query, 1, rs.state.cfg.ReadTimeout); err == nil && changed >= 0 {
			_, err = b.RunAll([]string{"DO 0"})
		}
	}
	b.Recounted = true
	if f := &rs.state.found; err == nil && f.cached && f.n == found && (b.MariaDB || changed < 0) {
		f.putOn(b)
	}
	return err
}
