// Package tablelist tells that a table cannot be in a restore, before the restore has run.
//
// A [List] has the names in a full backup. It is stored as a zlib stream of lines, DATABASE/TABLE for a table or view and
// DATABASE/ for a database. Each run of characters other than ASCII letters, digits and _ is one question mark, because
// MariaDB's file names encode those in its own way. So a list may match a name that the backup lacks, but never the reverse.
package tablelist
