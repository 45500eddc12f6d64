// Package gtid reads, compares and combines the GTID positions of MariaDB and MySQL.
//
// A [Set] maps streams to intervals of sequence numbers. The text shows the flavour:
//
//	kind              example                    one stream for each   its intervals
//	MariaDB position  0-1-42,7-2-5               domain                1 to the number, with the last writer
//	MariaDB state     0-1-40,0-2-42              domain and server     1 to the number
//	MySQL set         UUID:1-7:9:tag:1,UUID:1-3  UUID and tag          as written
//
// A position hides an errant transaction behind a later one of its domain. A state shows it.
// MariaDB's entry with the number 0 holds no transaction, and stays in the text.
//
// # Empty and unknown
//
// The zero Set is empty: it has no transaction, and goes with every kind.
// A set is unknown if its text was unreadable, or if it was computed from two kinds or from an unknown set.
// An unknown set is not empty and covers nothing, and no set covers it. [Set.Err] gives the cause.
// Check Err before acting on a false answer of [Set.Covers], and before storing a set's text.
package gtid
