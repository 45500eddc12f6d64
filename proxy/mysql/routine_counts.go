package mysql

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// maxRoutineCount bounds a count that is reproduced for a routine, because most routines never read it.
const maxRoutineCount = 1 << 16

// countingBlocks set both counts on MariaDB, where a block's ROW_COUNT() is the sum of its statements' counts.
// The second has the syntax of sql_mode=ORACLE.
var countingBlocks = []string{
	"BEGIN NOT ATOMIC DECLARE i INT DEFAULT 0; DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END; WHILE i<%d DO SELECT i+1 INTO i LIMIT 1; END WHILE; %s; END",
	"DECLARE i INT:=0; BEGIN WHILE i<%d LOOP SELECT i+1 INTO i LIMIT 1; END LOOP; %s; EXCEPTION WHEN NO_DATA_FOUND THEN NULL; END",
}

// restoreCounts gives b the FOUND_ROWS() and ROW_COUNT() that the previous statement left on another connection, before
// a routine or dynamic SQL that may read them. It returns only errors of the connection and of the lease.
func (s *session) restoreCounts(b *backend.Conn, x *exchange, trackers packet.Trackers) error {
	counts := s.pooling.counts
	if counts == nil || x.info.Unseen == "" || s.state.nextTransaction || len(s.state.once) > 0 { // a query could use those settings up
		return nil
	}
	found, foundErr := strconv.ParseUint(counts[0], 10, 64)
	changed, changedErr := strconv.ParseInt(counts[1], 10, 64)
	if foundErr != nil || found > maxRoutineCount && !s.state.found.saved {
		found = 0
	}
	if changedErr != nil || changed > maxRoutineCount {
		changed = 0
	}
	if err := b.SetTrackers(trackers); err != nil { // first, because that SET changes ROW_COUNT()
		return err
	}
	err := s.setCounts(b, found, changed)
	if _, refused := errors.AsType[*packet.Error](err); refused {
		s.log.Warn("cannot restore FOUND_ROWS() and ROW_COUNT() for a routine", "address", b.Primary.Address, "error", err)
	} else if err != nil {
		return err
	}
	if err := b.ReadWithin(s.srv.cfg.AnswerTimeout); err != nil {
		return err
	}
	return s.maySend() // R12b
}

// setCounts changes no table. On MySQL it therefore cannot set a ROW_COUNT() above 1.
func (s *session) setCounts(b *backend.Conn, found uint64, changed int64) error {
	if err := b.ReadWithin(s.srv.cfg.ReadTimeout); err != nil {
		return err
	}
	var err error
	switch query := countingQuery(found); {
	case changed > 0 && b.MariaDB:
		for _, block := range countingBlocks {
			_, err = b.RunAll([]string{fmt.Sprintf(block, changed-int64(min(found, 1)), strings.Replace(query, " FROM ", " INTO i FROM ", 1))})
			if e, refused := errors.AsType[*packet.Error](err); !refused || e.State != "42000" { // not a syntax error
				break
			}
		}
	case changed == 1: // MySQL leaves FOUND_ROWS() undefined after a write
		_, err = b.RunAll([]string{"SELECT NULL LIMIT 1 INTO @zero_row_count"})
	default:
		if _, err = b.Query(query, 1, s.srv.cfg.ReadTimeout); err == nil && changed >= 0 {
			_, err = b.RunAll([]string{"DO 0"})
		}
	}
	return err
}
