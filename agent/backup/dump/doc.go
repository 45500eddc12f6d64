// Package dump writes one table or database of a restored server as SQL that overwrites nothing.
//
// The SQL fills each table under a name that begins with zero_partial_, and compares its rows with a checksum of the source.
// Only then does RENAME TABLE give the tables their names, which fails if a name is taken. So a script that is cut short, or that
// a client continues after an error, neither writes to an existing table nor leaves a partial table under the wanted name.
// On MariaDB a new database has a comment that calls it incomplete until the last statement.
// A trigger that the server refuses fails the script after the rows, and with [Options].NeedTriggers before the names.
//
// Under another name the result is a copy, and must not reach the live tables. It gets no triggers, views, routines or events,
// and its foreign keys and sequences lead only to other tables of the copy.
package dump
