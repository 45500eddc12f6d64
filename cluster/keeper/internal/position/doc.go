// Package position reads the GTID positions that agents report and the record stores.
//
// An unreadable text gives an unknown [gtid.Set], which covers nothing and which nothing covers. It stays unknown through every
// union, so a decision that needs the position fails instead of passing without it (R27).
// The keepers fail over only MariaDB, so a MySQL set is unreadable too.
package position
