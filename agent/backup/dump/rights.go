package dump

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"

	"github.com/go-sql-driver/mysql"
)

// A server checks privileges before it looks for a table. So a statement on a table that does not exist tests them, and
// changes nothing. Unlike a reading of SHOW GRANTS, that is right for roles, wildcards and partial revokes too.

// absent returns the name of a table that the destination's database does not have.
func (s Selection) absent() string {
	return Name{s.As.Database, "zero_absent_" + rand.Text()[:12]}.sql()
}

// denial runs a statement that must fail, and returns the server's message if it fails for lack of a privilege.
func denial(ctx context.Context, to *sql.Conn, statement string) (string, error) {
	const onDatabase, onTable, global, withBinlog = 1044, 1142, 1227, 1419
	err := loadInto(to).statement(ctx, statement, false)
	failure, answered := errors.AsType[*mysql.MySQLError](err)
	if !answered {
		return "", err
	}
	switch failure.Number {
	case onDatabase, onTable, global, withBinlog:
		return failure.Message, nil
	}
	return "", nil
}

// checkRights tests the privileges that every load needs. RENAME TABLE needs all of them but SELECT.
func (s Selection) checkRights(ctx context.Context, to *sql.Conn) error {
	for _, statement := range []string{"RENAME TABLE " + s.absent() + " TO " + s.absent(), "SELECT 1 FROM " + s.absent()} {
		if why, err := denial(ctx, to, statement); err != nil {
			return err
		} else if why != "" {
			return fmt.Errorf("the account needs CREATE, INSERT, SELECT, ALTER and DROP on %s.*: grant them, or choose another --as or --user (a trial gave: %s)",
				Name{Database: s.As.Database}.sql(), why)
		}
	}
	return nil
}

// TriggerDenial says why the account could not create the selection's triggers, if it has any. It returns "" for a copy, which gets none.
func (s Selection) TriggerDenial(ctx context.Context, to *sql.Conn) (string, error) {
	if s.copies() {
		return "", nil
	}
	return denial(ctx, to, "CREATE TRIGGER "+s.absent()+" BEFORE INSERT ON "+s.absent()+" FOR EACH ROW DO 0")
}

// CheckFlavor returns ErrRefused unless the server is of the backup's flavour.
func (s Selection) CheckFlavor(ctx context.Context, to *sql.Conn, backupIsMySQL bool) error {
	destination, err := isMySQL(ctx, to)
	if err == nil && destination != backupIsMySQL {
		return fmt.Errorf("%w %s: one of the backup and the server is MariaDB, and the other MySQL: choose a server of the backup's flavor", ErrRefused, s.As)
	}
	return err
}
