package restore

import (
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Target is the point to restore. Without a time or a GTID, the target is the end of the archive.
// GTID and Before are MariaDB's. SetGTID and SetBefore serve both flavours.
type Target struct {
	Time   time.Time     // the first transaction at or after this second is left out
	GTID   mysql.GTIDPos // the last transaction of each domain
	Backup string        // the id of the full backup to start from; empty: the newest that fits
	AsOf   time.Time     // what the group wrote later is ignored; zero: nothing is
	Before mysql.GTID    // the first transaction that is left out; the other domains stop where its writer was

	set             *gtid.Set // MySQL's GTID: exactly the transactions of the result
	before, through gtid.Set  // one MySQL transaction, from which Resolve finds set

	beforeAt history.Point // set by Resolve
}

// SetGTID takes a MariaDB position, a MySQL set, or one MySQL GTID. That GTID stands for itself and all transactions before it.
func (t *Target) SetGTID(text string) error {
	switch set, err := gtid.Parse(text); {
	case err != nil:
		return err
	case set.Empty():
		return fmt.Errorf("%w: it is empty", gtid.ErrSyntax)
	case set.IsMySQL() && set.Count() == 1:
		t.through = set
	case set.IsMySQL():
		t.set = &set
	default:
		t.GTID, err = mysql.PosOf(set)
		return err
	}
	return nil
}

// SetBefore takes one transaction's GTID, of either flavour.
func (t *Target) SetBefore(text string) error {
	if set, _ := gtid.Parse(text); set.IsMySQL() && set.Count() == 1 {
		t.before = set
		return nil
	}
	g, err := mysql.ParseGTID(text)
	if err != nil || g.Seq == 0 {
		return fmt.Errorf("%w: %.80q is not the GTID of one transaction", gtid.ErrSyntax, text)
	}
	t.Before = g
	return nil
}

// GTIDText returns what SetGTID takes, or "".
func (t Target) GTIDText() string {
	if !t.through.Empty() {
		return t.through.String()
	}
	position, _ := t.position()
	return position.String()
}

// BeforeText returns what SetBefore takes, or "".
func (t Target) BeforeText() string { return t.next().String() }

// position returns the position of the result, if the target names one. Resolve may have to find it first.
func (t Target) position() (_ gtid.Set, named bool) {
	if t.set != nil {
		return *t.set, true
	}
	return t.GTID.Set(), t.GTID != nil
}

func (t Target) byGTID() bool {
	_, named := t.position()
	return named
}

// next returns the first transaction that is left out, or the empty set.
func (t Target) next() gtid.Set {
	if t.Before.Seq > 0 {
		return gtid.PositionOf(gtid.ID(t.Before))
	}
	return t.before
}

// fits refuses GTIDs of the other flavour than the archive's.
func (t Target) fits(mySQL bool) error {
	position, _ := t.position()
	switch named := position.Union(t.next()).Union(t.through); {
	case named.IsMySQL() && !mySQL:
		return fmt.Errorf("%w: the target has MySQL's GTIDs, and the archive has none", ErrNotReached)
	case named.IsMariaDB() && mySQL:
		return fmt.Errorf("%w: the target has MariaDB's GTIDs, and the archive has MySQL's", ErrNotReached)
	}
	return nil
}
