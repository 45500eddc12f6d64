package sqlcopy

import (
	"context"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/child"
)

// warnOfRoutines names the routines in mysql that a new server lacks. The list is short, so those of providers come last.
func (l *loader) warnOfRoutines(ctx context.Context) error {
	query := "SELECT name FROM (SELECT CONCAT('mysql.', routine_name) AS name, SUBSTRING_INDEX(definer, '@', 1) AS User, '%' AS Host " +
		"FROM information_schema.routines WHERE BINARY routine_schema = 'mysql') r ORDER BY (" + copiedAccounts("user") + ") DESC, name"
	names, err := l.side.list(ctx, query)
	if err != nil {
		return err
	}
	builtIn, err := child.Query(ctx, l.to, query)
	for _, row := range builtIn {
		names = slices.DeleteFunc(names, func(name string) bool { return name == row["name"] })
	}
	l.warn("the copy lacks the source's routines in the database mysql, so create those that the applications use in another database there: ", names)
	return err
}
