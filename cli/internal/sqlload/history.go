package sqlload

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// The row_end of a system-versioned table's current rows, before and since MariaDB 11.5.
const (
	formerRowEnd = "'2038-01-19 03:14:07.999999'"
	rowEnd       = "'2106-02-07 06:28:15.999999'"
)

var errFormerRowEnd = errors.New("its current rows end in 2038, so this server would take them for deleted ones: " +
	"dump with this server's mariadb-dump, and add --update-history")

// noteHistory follows a SET of system_versioning_insert_history. --dump-history has one before a table's rows, and one after.
func (l *loader) noteHistory(on bool) {
	l.inHistory = on
	l.report.withoutHistory = slices.DeleteFunc(l.report.withoutHistory, func(table string) bool { return table == l.versioned })
}

// checkHistory notes a system-versioned table, and refuses rows that the server would hide.
func (l *loader) checkHistory(ctx context.Context, s *tokens, t target) error {
	if l.inDump && s.at(0).Is("CREATE") && t.object.Is("TABLE") && s.has(s.find(0, "VERSIONING")) {
		l.versioned = t.database + "." + t.name
		add(&l.report.withoutHistory, l.versioned)
	}
	if !l.inHistory || !strings.Contains(s.text, formerRowEnd) || strings.Contains(s.text, rowEnd) {
		return nil
	}
	var endsLater bool
	if err := l.scan(ctx, "SELECT FROM_UNIXTIME(1 << 31) IS NOT NULL", &endsLater); err != nil || !endsLater {
		return err
	}
	return errFormerRowEnd
}
