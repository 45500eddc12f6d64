// Package literal reads the values that people write in files, variables and flags. Every reader of zero uses it, so
// a spelling means the same everywhere.
//
//	boolean   true, yes, on, 1; false, no, off, 0
//	integer   10, 010 (also ten), 1_000, 0x10
//	size      4096, 100MB (powers of 1000), 100MiB and 100M (powers of 1024), 1.5 GiB
//	duration  250ms, 1m30s, 14d, 2w, 14 days
//	time      2026-03-01T14:30:00Z, 2026-03-01 14:30:00 UTC, 2026-03-01 15:30 +01:00, 20260301T143000Z
//	list      a, b or [a, b]
//
// Spaces around a value are ignored. An error says what is allowed and never quotes the text, which may be a misplaced
// password.
package literal
