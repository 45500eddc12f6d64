// Package logs rotates a database server's slow log and error log by size.
//
// A rotation renames the file, creates an empty file with the same owner and mode, and makes the server reopen its
// logs. The server writes to the renamed file until then, so no line is lost.
package logs
