package sqlcopy

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	beginSnapshot = "START TRANSACTION WITH CONSISTENT SNAPSHOT"
	snapshotLimit = 2 * time.Minute
	snapshotPause = 10 * time.Millisecond
	shownLimit    = 2 * time.Minute // outlasts a failover at the source
)

var (
	errCommitting = errors.New("a commit ran during each attempt: repeat the copy at a quieter time")
	errXA         = errors.New("it always had a prepared XA transaction, whose rows no dump has: see XA RECOVER there")

	owner = regexp.MustCompile(`#(\d+)`) // a thread in gtid_owned
	// prepared matches a transaction in SHOW ENGINE INNODB STATUS. From before its rows become visible, "committing" follows "sec".
	prepared = regexp.MustCompile(`(?m)^---TRANSACTION \d+, ACTIVE \(PREPARED\) \d+ sec\n(?:mysql tables in use .*\n)?(?:\d+ lock struct.*\n)?MySQL thread id (\d+),`)
)

// snapshot opens a transaction, and returns exactly the GTIDs whose rows it sees.
func (s session) snapshot(ctx context.Context) (gtid.Set, error) {
	attempt := s.mariaDBSnapshot
	if s.mysql {
		attempt = s.mysqlSnapshot
	}
	for end := time.Now().Add(snapshotLimit); ; {
		at, err := attempt(ctx)
		if err == nil {
			err = s.checkXA(ctx)
		}
		switch {
		case !errors.Is(err, errCommitting) && !errors.Is(err, errXA):
			return at, err
		case time.Now().After(end):
			return at, fmt.Errorf("the source gave no snapshot with an exact position within %v, because %w", snapshotLimit, err)
		case !wait.Sleep(ctx, snapshotPause):
			return at, context.Cause(ctx)
		}
	}
}

// checkXA passes if the account may not ask. Replication then stops with an error at the XA COMMIT of such a transaction.
func (s session) checkXA(ctx context.Context) error {
	rows, err := s.query(ctx, "XA RECOVER")
	if _, refused := errors.AsType[*driver.MySQLError](err); refused {
		return nil
	}
	if len(rows) > 0 {
		return errXA
	}
	return err
}

func (s session) mariaDBSnapshot(ctx context.Context) (none gtid.Set, _ error) {
	if err := s.exec(ctx, beginSnapshot); err != nil {
		return none, err
	}
	rows, err := s.query(ctx, "SHOW STATUS LIKE 'Binlog_snapshot_%'")
	if err != nil {
		return none, err
	}
	status := record{}
	for _, row := range rows {
		status[row["Variable_name"]] = row["Value"]
	}
	offset, _ := strconv.ParseUint(status["Binlog_snapshot_position"], 10, 64) // without a binary log, the file is unknown too
	at, err := s.value(ctx, fmt.Sprintf("SELECT IFNULL(BINLOG_GTID_POS(X'%x', %d), 'none')", status["Binlog_snapshot_file"], offset))
	if err != nil || at == "none" {
		return none, cmp.Or(err, errors.New("the source has no binary log at its snapshot: make it keep its binary logs"))
	}
	return gtid.Parse(at)
}

// mysqlSnapshot makes one attempt, in one round trip. MySQL does not tell a snapshot's position. A commit first owns its GTID,
// then becomes visible in InnoDB, and then enters gtid_executed. So if gtid_executed is the same before and after, the snapshot
// can have more only from the owners, and it has nothing from an owner that InnoDB afterwards still shows as prepared.
func (s session) mysqlSnapshot(ctx context.Context) (none gtid.Set, _ error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	const executed = "SELECT @@global.gtid_executed"
	rows, err := s.QueryContext(ctx, executed+";"+beginSnapshot+";SELECT @@global.gtid_owned;SHOW ENGINE INNODB STATUS;"+executed)
	if err != nil {
		return none, err
	}
	defer rows.Close()
	var before, owned, status, after string
	var unused sql.NullString
	for _, columns := range [][]any{{&before}, {&owned}, {&unused, &unused, &status}, {&after}} {
		rows.Next() // Scan fails without a row
		if err := rows.Scan(columns...); err != nil {
			return none, fmt.Errorf("read the position of the snapshot: %w", cmp.Or(rows.Err(), err))
		}
		rows.NextResultSet()
	}
	if before != after || !allPrepared(owned, status) {
		return none, errCommitting
	}
	return gtid.Parse(before)
}

func allPrepared(owned, status string) bool {
	threads := map[string]bool{}
	for _, m := range prepared.FindAllStringSubmatch(status, -1) {
		threads[m[1]] = true
	}
	for _, m := range owner.FindAllStringSubmatch(owned, -1) {
		if !threads[m[1]] {
			return false
		}
	}
	return true
}

// AwaitShown waits until the source shows its clients every transaction of a position. A replica can have one that the primary
// still hides, because no acknowledgement has arrived. A lossless failover may give that transaction up.
func AwaitShown(ctx context.Context, source site.Source, position string) error {
	patient, cancel := context.WithTimeout(ctx, shownLimit)
	defer cancel()
	for pauses := (wait.Backoff{Min: snapshotPause, Max: 5 * time.Second}); ; {
		err := checkShown(patient, source, position)
		if err == nil {
			return nil
		}
		if !wait.Sleep(patient, pauses.Next()) {
			return cmp.Or(context.Cause(ctx), fmt.Errorf("a failover at the source could give up transactions of the copy: %w: see `zeroctl status` there, and repeat the copy", err))
		}
	}
}

func checkShown(ctx context.Context, source site.Source, position string) error {
	want, err := gtid.Parse(position)
	if err != nil {
		return err
	}
	s, err := open(ctx, source)
	if err != nil {
		return err
	}
	defer s.End()
	if !s.mysql { // MariaDB's variables include the commits that wait
		visible, err := s.mariaDBSnapshot(ctx)
		if err := cmp.Or(err, covers(visible, want)); err != nil {
			return err
		}
		want = want.State()
	}
	text, err := s.value(ctx, s.pick("SELECT @@global.gtid_binlog_state", "SELECT @@global.gtid_executed"))
	has, unreadable := gtid.ParseState(text)
	return cmp.Or(err, unreadable, covers(has, want))
}

func covers(has, want gtid.Set) error {
	if has.Covers(want) {
		return nil
	}
	return fmt.Errorf("its primary does not show %.200s", want.Minus(has))
}
