package redact

import "testing"

func TestApplierError(t *testing.T) {
	const failed = "Error 'Operation CREATE USER failed for 'a'@'%'' on query. Default database: ''. Query: '"
	const hidden = " (the rest is hidden)'"
	for message, want := range map[string]string{
		failed + "CREATE USER a IDENTIFIED BY 'secret''":                             failed + "CREATE USER a IDENTIFIED" + hidden,
		failed + "create user a\nidentified\nby'se\ncret', b identified by 'other''": failed + "create user a\nidentified" + hidden,
		failed + "CREATE USER a IDENTIFIED WITH 'p' AS '$A$005$\xff\x01''":           failed + "CREATE USER a IDENTIFIED" + hidden,
		failed + "SET PASSWORD FOR 'a'@'%'='*ABC''":                                  failed + "SET PASSWORD" + hidden,
		failed + "CREATE SERVER s OPTIONS (USER 'u', PASSWORD 'secret')'":            failed + "CREATE SERVER s OPTIONS (USER 'u', PASSWORD" + hidden,
		failed + "DROP TABLE passwords'":                                             failed + "DROP TABLE passwords'",
		"Could not execute Write_rows event on table app.password; Duplicate entry":  "Could not execute Write_rows event on table app.password; Duplicate entry",
		"": "",
	} {
		if got := ApplierError(message); got != want {
			t.Errorf("%q became %q, want %q", message, got, want)
		}
	}
}
