package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// end checks what only a whole life shows. The application rests from the last row on, so that the servers can be equal.
func (l *life) end(ctx context.Context) error {
	l.checkGrowth()
	l.app.resting.Store(true)
	const last = "the_end"
	err := inOrder(ctx,
		func(ctx context.Context) error { return l.app.exec(ctx, requestTimeout, 0, "DROP EVENT "+tickEvent) },
		func(ctx context.Context) error { return l.newHost(ctx, spareHost) },
		l.catchUp,
		func(ctx context.Context) error {
			return l.app.exec(ctx, requestTimeout, 0, "CREATE TABLE "+last+" (id INT PRIMARY KEY)")
		})
	if err != nil {
		return err
	}
	restored := inOrder(ctx, l.typing(l.hosts[0], findScript(last, "create")), l.restoreOnSpareHost)
	l.check(equalData, restored)
	compared := l.servers
	if restored == nil {
		compared = append([]string{spareHost}, compared...)
	}
	l.check(equalData, l.compareTables(ctx, compared))
	l.awaitNews(ctx, slowestNews, func() error { return l.newestSays("well") })
	return nil
}

// restoreOnSpareHost types the manual's commands for a lost site, until the server runs.
func (l *life) restoreOnSpareHost(ctx context.Context) error {
	blocks, err := section("backup/disaster-recovery.md", "A lost site")
	if err != nil {
		return err
	}
	script, _, found := strings.Cut(blocks[0].Script, "zeroctl backup fetch")
	if !found {
		return errors.New("the first block of \"A lost site\" in disaster-recovery.md lacks zeroctl backup fetch, which marks the end of the server's restore")
	}
	return l.types(ctx, spareHost, script)
}

// compareTables compares the rows of the application's tables, without zero's own comparison. It does not use CHECKSUM TABLE,
// because on MariaDB that gives changing results for a table with a generated column. Only the primary has the rows of a MEMORY table.
func (l *life) compareTables(ctx context.Context, hosts []string) error {
	const checksums = `tables=$(mariadb -Ne "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES
			WHERE TABLE_SCHEMA IN ('shop', 'loaded') AND ENGINE <> 'MEMORY' ORDER BY 1")
		for table in $tables; do
			sum=$(mariadb --quick -Ne "SELECT * FROM $table ORDER BY 1" | md5sum)
			echo "$table $sum"
		done`
	var first string
	for i, host := range hosts {
		sums, err := l.lab.Run(ctx, host, l.spell(checksums))
		if err != nil {
			return err
		}
		if i == 0 {
			first = sums
		}
		if own, others := linesBeyond(sums, first), linesBeyond(first, sums); len(own)+len(others) > 0 || !strings.Contains(sums, "shop.writes") {
			return fmt.Errorf("the tables differ: %s has %q, and %s has %q", host, own, hosts[0], others)
		}
	}
	return nil
}

// linesBeyond returns the lines of a text that the other lacks.
func linesBeyond(text, other string) (lines []string) {
	for line := range strings.Lines(text) {
		if !strings.Contains(other, line) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}
