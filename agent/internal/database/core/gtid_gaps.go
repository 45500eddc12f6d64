package core

import (
	"fmt"
	"regexp"
)

// outOfOrder names the transaction that was not logged.
var outOfOrder = regexp.MustCompile(`binlog GTID (\d+-\d+-\d+) `)

// Gap returns an ErrErrant if a MariaDB replica counts a rolled-back transaction as applied. This happens when a local write,
// even a FLUSH, takes the number of a transaction being applied. Parallel threads still commit later transactions and advance
// gtid_slave_pos. r may be nil.
func Gap(r *Replication, slavePos string) error {
	if r == nil || r.SQLErrno != NumGTIDOrder {
		return nil
	}
	found := outOfOrder.FindStringSubmatch(r.SQLError)
	if found == nil {
		return nil
	}
	failed, err := ParseGTID(found[1])
	if err != nil {
		return err
	}
	applied, err := ParseGTIDPos(slavePos)
	if err != nil || !applied.Covers(GTIDPos{failed.Domain: failed}) {
		return err
	}
	return fmt.Errorf("%s is missing here, though %s counts as applied: %w", failed, slavePos, r.Err())
}
