package backend

import "time"

// ClearWarnings uses a table, because MariaDB keeps warnings and errors until a statement does.
const ClearWarnings = "DO (SELECT 1 FROM (SELECT 1) t)"

// ReadDefaults returns the one value of a query for session variables, and leaves the counts and warnings as after a login.
// From then on Renew sends the query with its other statements, so that the next owner's first call needs no round trip.
func (b *Conn) ReadDefaults(query string, timeout time.Duration) (string, error) {
	r := &b.reuse
	if r.defaults == "" {
		t := b.NewBatch()
		t.AskDefaults(query)
		if err := t.Run(timeout); err != nil {
			return "", brokenAnswer(err)
		}
		if r.defaultsRefusal != nil {
			return "", r.defaultsRefusal
		}
	}
	value := r.defaults
	r.defaults = ""
	return value, nil
}

// AskDefaults fetches the answer for the next ReadDefaults, which asks again after a refusal.
func (t *Batch) AskDefaults(query string) {
	r := &t.Conn.reuse
	r.defaultsQuery, r.defaultsRefusal = query, nil
	note := func(refusal error) error {
		if refusal != nil {
			r.defaults, r.defaultsRefusal = "", refusal
		}
		return nil
	}
	t.Query(query, 1, func(rows [][][]byte, refusal error) error {
		row, refusal := OnlyRow(rows, refusal)
		if refusal == nil {
			r.defaults = string(row[0])
		}
		return note(refusal)
	})
	t.Exec(ClearWarnings, note)
	t.Query(noRowsQuery, 1, func(_ [][][]byte, refusal error) error { return note(refusal) })
	noChange := "DO 0" // sets ROW_COUNT() to 0
	if t.Conn.MySQL8 {
		noChange = mendAutocommit // there, DO finds one row
	}
	t.Exec(noChange, note)
}

// readValue reads an answer of one row and one column.
func (b *Conn) readValue() (string, error) {
	_, rows, err := b.ReadRows(1)
	row, err := OnlyRow(rows, err)
	if err != nil {
		return "", err
	}
	return string(row[0]), nil
}
