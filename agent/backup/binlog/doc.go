// Package binlog splits a binary log of MariaDB or MySQL into transactions, in constant memory.
//
// A file is four magic bytes and a sequence of events. The first event is the format description. Numbers are little-endian.
//
//	event       time:4 type:1 server:4 size:4 end:4 flags:2 body [crc32:4]
//	query       thread:4 duration:4 databaseLength:1 error:2 statusLength:2 status database 0 statement
//
// # MariaDB
//
//	GTID        sequence:8 domain:4 flags:1 ...
//	GTID list   count:4, then count times domain:4 server:4 sequence:8
//	checkpoint  length:4 file
//
// A transaction begins with a GTID event. It ends with its commit, or with its only statement if the GTID is standalone.
//
// # MySQL
//
//	GTID            flags:1 uuid:16 number:8 2:1 order:16 commit:7 [originalCommit:7] length:packed ...
//	anonymous GTID  the same, with the number 0
//	tagged GTID     version size lastRequired, then fields with rising ids; all are varints
//	                fields: 0 flags, 1 uuid (16 varints), 2 number, 3 tag, 4 and 5 order, 6 commit, 7 originalCommit, 8 length
//	previous GTIDs  count:8, or with tags 1:1 count:6 1:1; then count times uuid:16 [tag] intervals:8 (first:8 end:8)...
//	payload         fields of type:packed length:packed value, a 0, and compressed events without checksums
//
// A packed number is one byte below 251, or 252, 253 or 254 and then 2, 3 or 8 bytes. The low one-bits of a varint's first byte
// count its further bytes. A transaction begins with one of the three GTID events, which gives its length in bytes.
// So XA PREPARE and XA COMMIT are two transactions, and no statement needs parsing.
package binlog
