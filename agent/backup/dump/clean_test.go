package dump

import (
	"database/sql"
	"strings"
)

func (b bench) clean(as Name, dryRun bool) (statements string) {
	b.Helper()
	b.must(b.visit(func(to *sql.Conn) error {
		list, err := Clean(b.Context(), to, as, dryRun)
		statements = strings.Join(list, "; ")
		return err
	}))
	return statements
}

// cleans begins with a failed load in the database "partial", and ends without that database.
func (b bench) cleans(query func(string) string) {
	b.Helper()
	const partials = "SHOW TABLES FROM partial LIKE 'zero_partial_%'"
	whole, before := Name{Database: "partial"}, query(partials)
	if plan := b.clean(whole, true); !strings.Contains(plan, "DROP TABLE") || !strings.Contains(plan, "DROP DATABASE") {
		b.Errorf("the plan: %s", plan)
	}
	query("SET GLOBAL read_only=1")
	err := b.visit(func(to *sql.Conn) error { _, err := Clean(b.Context(), to, whole, false); return err })
	query("SET GLOBAL read_only=0")
	if err == nil || !strings.Contains(err.Error(), "read-only") {
		b.Errorf("on a replica: %v", err)
	}
	b.equal(query(partials), before)

	query("CREATE TABLE partial.zero_partial_mine (v INT)")
	b.clean(whole, false)
	b.equal(query(partials), "zero_partial_mine\n")
	query("DROP TABLE partial.zero_partial_mine; CREATE PROCEDURE partial.mine() DO 0")
	b.equal(b.clean(whole, false), "")
	query("DROP PROCEDURE partial.mine")
	b.equal(b.clean(Name{"partial", "parts"}, false), "")
	b.clean(whole, false)
	b.equal(query("SHOW DATABASES LIKE 'partial'")+b.clean(whole, false), "")
}
