package dump

import (
	"os"
	"strings"
)

// undoDelete runs the script that the package ships.
func (b bench) undoDelete(client func(string, ...string) (string, error)) {
	script, err := os.ReadFile("../../../cli/deploy/undo-delete.sql")
	b.must(err)
	recipe := string(script)
	query := func(text string) string {
		b.Helper()
		out, err := client("CREATE DATABASE IF NOT EXISTS books; USE books; " + text)
		if err != nil {
			b.Fatalf("%v: %s", err, out)
		}
		return out
	}
	stops := func(message string) {
		b.Helper()
		if out, err := client(recipe, "books"); err == nil || !strings.Contains(out, "value of '"+message) {
			b.Fatalf("want %q: %v: %s", message, err, out)
		}
	}
	defer query("DROP DATABASE books")
	query("CREATE TABLE invoices (id INT AUTO_INCREMENT PRIMARY KEY, `to ``whom` TEXT, tax INT DEFAULT 0 INVISIBLE, twice INT AS (tax*2) STORED, " +
		"f FLOAT DEFAULT 1.5, j JSON, p POINT); CREATE TABLE items (invoice INT, FOREIGN KEY (invoice) REFERENCES invoices (id) ON DELETE CASCADE); " +
		"SET sql_mode='NO_AUTO_VALUE_ON_ZERO'; INSERT INTO invoices (id, `to ``whom`, tax, j, p) VALUES (0, 'ann', 19, '[1]', POINT(1, 2)), " +
		"(1, NULL, 7, NULL, NULL), (2, 'bob', 7, NULL, NULL); " +
		"CREATE TRIGGER shout BEFORE INSERT ON invoices FOR EACH ROW SET NEW.`to ``whom` = UPPER(NEW.`to ``whom`)")
	const rows = "SELECT *, tax FROM invoices ORDER BY id"
	before := query(rows)
	r, err := b.load(Selection{Name{"books", "invoices"}, Name{"books", "invoices_before"}})
	b.must(err)
	for _, want := range []string{"`tax` of books.invoices is invisible", "books.items refers to books.invoices with ON DELETE CASCADE", "fires for each row"} {
		if !strings.Contains(strings.Join(r.Warnings, "\n"), want) {
			b.Errorf("no warning says %q: %q", want, r.Warnings)
		}
	}

	query("DELETE FROM invoices WHERE id < 2")
	stops("not committed")
	b.equal(query("SELECT id FROM invoices"), "2\n")

	query("DROP TRIGGER shout; UPDATE invoices SET tax = 8")
	stops("committed, but the copy stays")
	b.equal(query("SELECT tax FROM invoices ORDER BY id"), "19\n7\n8\n")

	query("DELETE FROM invoices")
	query(recipe)
	b.equal(query(rows), before)
	b.equal(query("SHOW TABLES"), "invoices\nitems\n")
}
