package sqltext

// foundEffect is what a successful text does to FOUND_ROWS(). Triggers and stored functions do not matter, because the server puts
// the value back after them.
type foundEffect uint8

const (
	FoundKept       foundEffect = iota // as BEGIN, and SET or INSERT without a query
	FoundSetOnMySQL                    // DO, and the UPDATE of one table; MariaDB keeps the value
	FoundMaybeSet                      // as a subquery, which the server may skip, and any unknown statement
	FoundSetToRows                     // the value is the number of rows in the answer
	FoundSet                           // only the server knows the value
)

// countsUse is what a text needs from earlier commands, and what it leaves.
type countsUse struct {
	FoundRows      foundEffect
	ReadsFoundRows bool
	ReadsRowCount  bool
	KeepsRowCount  bool // all statements are GET DIAGNOSTICS
}

// counting is what one statement does to FOUND_ROWS() and ROW_COUNT().
type counting struct {
	found       foundEffect
	diagnostics bool // GET DIAGNOSTICS
	defines     bool // CREATE or ALTER
	depth       int  // of parentheses
	inTables    bool // an UPDATE or DELETE has not come to its SET or WHERE
	inLimit     bool
}

// begin notes a statement's first word.
func (n *counting) begin(first string) {
	switch first {
	case "SELECT":
		n.raise(FoundSetToRows)
	case "TABLE":
		n.raise(FoundSet)
	case "UPDATE", "DO":
		n.raise(FoundSetOnMySQL)
	case "BEGIN", "START", "COMMIT", "ROLLBACK", "SAVEPOINT", "RELEASE", "XA", "SET", "USE", "INSERT", "REPLACE", "DELETE",
		"LOCK", "UNLOCK", "PREPARE", "DEALLOCATE", "GET", "SHOW":
	default:
		n.raise(FoundMaybeSet)
	}
	n.inTables, n.diagnostics = first == "UPDATE" || first == "DELETE", first == "GET"
	n.defines = first == "CREATE" || first == "ALTER"
}

func (n *counting) raise(to foundEffect) { n.found = max(n.found, to) }

// differsFromRows notes that a query's FOUND_ROWS() need not be the number of its rows.
func (n *counting) differsFromRows() {
	if n.found == FoundSetToRows {
		n.found = FoundSet
	}
}

// word notes a word inside a statement.
func (n *counting) word(word string) {
	switch word {
	case "SELECT", "TABLE":
		n.raise(FoundMaybeSet)
		if n.depth <= 0 && word == "SELECT" { // after INSERT, WITH or UNION
			n.raise(FoundSet)
		}
	case "SQL_CALC_FOUND_ROWS":
		n.raise(FoundSet)
	case "OFFSET", "FETCH", "INTO", "UNION", "EXCEPT", "INTERSECT", "MINUS", "ROLLUP", "PROCEDURE":
		n.differsFromRows()
	case "LIMIT":
		n.inLimit = true
	case "SET", "WHERE":
		n.inTables = false
	case "JOIN", "STRAIGHT_JOIN", "USING":
		if n.inTables {
			n.raise(FoundMaybeSet)
		}
	}
}

// sign notes a parenthesis or a comma.
func (n *counting) sign(b byte) {
	switch {
	case b == '(':
		n.depth++
	case b == ')':
		if n.depth--; n.depth < 0 { // the whole query is in parentheses, and may get a second LIMIT
			n.differsFromRows()
		}
	case b == ',' && n.inTables:
		n.raise(FoundMaybeSet)
	case b == ',' && n.inLimit:
		n.differsFromRows()
	}
}

// show notes the word after SHOW and its scope. The server runs some of these statements as queries.
func (n *counting) show(what string) {
	switch what {
	case "WARNINGS", "ERRORS":
	case "DATABASES", "SCHEMAS", "TABLES", "TABLE", "COLUMNS", "FIELDS", "INDEX", "INDEXES", "KEYS", "TRIGGERS", "VARIABLES", "STATUS", "COUNT":
		n.raise(FoundSet)
	default:
		n.raise(FoundMaybeSet)
	}
}

// readsFoundRows notes a call of FOUND_ROWS(). After a CALL in the same text, it presumably asks about that procedure's query.
func (c *classifier) readsFoundRows() {
	if c.out.Counts.FoundRows < FoundSetToRows && !c.out.Opaque {
		c.out.Reads |= LeftCounts
		c.out.Counts.ReadsFoundRows = true
	}
}

func (c *classifier) readsRowCount() {
	if c.out.Count == 0 {
		c.out.Reads |= LeftCounts
		c.out.Counts.ReadsRowCount = true
	}
}

// finishCounts adds the current statement's use of the counts to the result.
func (c *classifier) finishCounts() {
	use, n := &c.out.Counts, c.cur.counting
	if c.out.Opaque || n.defines && !c.out.CalcFoundRows { // the query of a view does not run
		n.found = FoundMaybeSet
	}
	use.FoundRows = max(use.FoundRows, n.found)
	use.KeepsRowCount = n.diagnostics && (use.KeepsRowCount || c.out.Count == 0)
}
