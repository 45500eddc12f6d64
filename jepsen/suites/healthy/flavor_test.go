package healthy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// flavor is that of all servers. The entries are written in MariaDB's words, and server.sql translates those about replication.
var flavor = testkit.DefaultFlavor()

// pick returns the value for the flavour.
func pick[T any](mariadb, mysql T) T {
	if flavor == testkit.FlavorMySQL {
		return mysql
	}
	return mariadb
}

// only marks an entry whose action the other flavour does not know.
func only(flavor string, e *entry) *entry {
	e.only = flavor
	return e
}

// playable are the entries for the flavour.
func playable() []*entry {
	return slices.DeleteFunc(slices.Clone(catalogue), func(e *entry) bool { return e.only != "" && e.only != flavor })
}

// numbers is a table with the column seq from 1 to 10 to the power of digits.
func numbers(digits int) string {
	var tables, terms []string
	for i := range digits {
		tables = append(tables, fmt.Sprintf("(SELECT 0 d UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 "+
			"UNION SELECT 6 UNION SELECT 7 UNION SELECT 8 UNION SELECT 9) t%d", i))
		terms = append(terms, fmt.Sprintf("t%d.d * 1%s", i, strings.Repeat("0", i)))
	}
	return fmt.Sprintf("(SELECT 1 + %s AS seq FROM %s) numbers", strings.Join(terms, " + "), strings.Join(tables, ", "))
}
