// Package position reads the GTID positions that agents report and the record stores.
//
// An unreadable text gives an unknown [gtid.Set], which covers nothing and which nothing covers. It stays unknown through every
// union, so a decision that needs the position fails instead of passing without it (R27).
// A text may be MariaDB's or MySQL's. A result that mixes both is unknown too.
package position
