package outcome

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
)

var errUnacknowledged = errors.New("semi-sync is off, or has given up waiting for a replica")

// markerProof is what a marker proves, unless the host group has lost writes meanwhile.
type markerProof struct {
	committed bool   // otherwise the attempt has not committed, and never will
	position  string // the value of examine's expression after the bar
}

// examine decides an attempt whose COMMIT was sent. b is a new connection to the primary, and position is an expression to read
// there. After any error but errMissing, examine may be called again with another connection.
// alone means that the primary writes alone, so that no acknowledgement is needed.
func (a *Attempt) examine(b *backend.Conn, position string, alone bool) (markerProof, error) {
	if err := setUp(b); err != nil {
		return markerProof{}, err
	}
	bar := a.acknowledgedBar
	if alone {
		bar = a.bar
	}
	if err := bar(b); err != nil {
		return markerProof{}, err
	}
	m := a.marker
	database, name, _ := strings.Cut(m.stock.table, ".")
	// In a table without transactions, the count would outlast a rollback.
	rows, err := b.Query(fmt.Sprintf("SELECT commits-%d,%s,%s,TIMESTAMPDIFF(MICROSECOND,CREATE_TIME,NOW(6)) FROM %s,information_schema.TABLES "+
		"WHERE slot=%d AND owner=%d AND TABLE_SCHEMA='%s' AND TABLE_NAME='%s' AND ENGINE='InnoDB'",
		m.commits, position, a.hasEarlierCommit(), m.stock.table, m.slot, m.owner, database, name), 4, queryTimeout)
	if err != nil {
		return markerProof{}, err
	}
	if len(rows) != 1 || string(rows[0][0]) != "0" && string(rows[0][0]) != "1" {
		return markerProof{}, errMissing
	}
	row := rows[0]
	v := markerProof{committed: string(row[0]) == "1", position: string(row[1])}
	if !v.committed && (string(row[2]) != "1" || a.mayPrecedeTable(row[3])) {
		return markerProof{}, errOlderCopy
	}
	return v, nil
}

// acknowledgedBar is bar, and fails unless a replica has acknowledged it.
func (a *Attempt) acknowledgedBar(b *backend.Conn) error {
	before, err := readAcknowledgements(b)
	if err != nil {
		return err
	}
	if err := a.bar(b); err != nil {
		return err
	}
	// R40: a server also answers OK when semi-sync times out, is turned off or shuts down.
	after, err := readAcknowledgements(b)
	if err != nil {
		return err
	}
	if after.yes <= before.yes || after.no != before.no {
		return errUnacknowledged
	}
	return nil
}

// bar commits a change of the marker. The first attempt has held the row's lock since before its COMMIT was sent, so it has
// ended when the bar gets the lock. If it has committed, the bar follows it in the binary log. The bar leaves the count alone,
// so it can be repeated.
func (a *Attempt) bar(b *backend.Conn) error {
	m := a.marker
	r, err := run(b, fmt.Sprintf("UPDATE %s SET bars=bars+1,used=%d WHERE slot=%d AND owner=%d AND @@sql_log_bin",
		m.stock.table, time.Now().Unix(), m.slot, m.owner))
	switch {
	case unusable(err):
		return fmt.Errorf("%w: %v", errMissing, err)
	case err != nil:
		a.stray = a.stray || codeOf(err) == 0
		return fmt.Errorf("update the marker: %w", err)
	case r.Affected != 1:
		return errMissing
	}
	return nil
}

// acknowledgements counts the commits that a replica has acknowledged, and those that the server confirmed without that.
type acknowledgements struct{ yes, no uint64 }

// readAcknowledgements fails unless semi-sync is on.
func readAcknowledgements(b *backend.Conn) (n acknowledgements, _ error) {
	rows, err := b.Query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_%'", 2, queryTimeout)
	if err != nil {
		return n, fmt.Errorf("read the status of semi-sync: %w", err)
	}
	status := map[string]string{}
	for _, row := range rows {
		status[strings.Replace(strings.ToLower(string(row[0])), "_master_", "_source_", 1)] = string(row[1])
	}
	if status["rpl_semi_sync_source_status"] != "ON" {
		return n, errUnacknowledged
	}
	if n.yes, err = strconv.ParseUint(status["rpl_semi_sync_source_yes_tx"], 10, 64); err == nil {
		n.no, err = strconv.ParseUint(status["rpl_semi_sync_source_no_tx"], 10, 64)
	}
	return n, err
}
