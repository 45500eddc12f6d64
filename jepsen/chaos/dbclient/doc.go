// Package dbclient is a MySQL client for runs that account for every write. It reads each commit's GTID from the OK packet.
//
// go-sql-driver neither asks for CLIENT_SESSION_TRACK nor exposes the OK packet. A separate SELECT @@last_gtid could come after a failover.
// The proxy's own packet code would hide its own bugs.
//
// The client has no pool and never retries, so each statement has one outcome. An *Error is an answer, and the caller decides what it means.
// Any other error means that no answer came.
//
// Logins use mysql_native_password or caching_sha2_password. The client supports no result sets, TLS, compression or prepared statements.
//
// The OK packet of protocol 4.1 with CLIENT_SESSION_TRACK is:
//
//	00 | lenenc affected | lenenc insert id | u16 status | u16 warnings | lenenc string info | changes
//	changes (if status has 0x4000): a lenenc string of entries, each u8 type | lenenc string data
//	data of type 0: pairs of lenenc strings, name and value (MariaDB reports last_gtid so)
//	data of type 3: 00 | lenenc string, the GTID (MySQL)
package dbclient
