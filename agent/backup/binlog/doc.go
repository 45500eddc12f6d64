// Package binlog splits a MariaDB binary log into transactions, in constant memory.
//
// A file is four magic bytes and a sequence of events. The first event is the format description. Numbers are little-endian.
//
//	event       time:4 type:1 server:4 size:4 end:4 flags:2 body [crc32:4]
//	GTID        sequence:8 domain:4 flags:1 ...
//	GTID list   count:4, then count times domain:4 server:4 sequence:8
//	checkpoint  length:4 file
//	query       thread:4 duration:4 databaseLength:1 error:2 statusLength:2 status database 0 statement
//
// A transaction begins with a GTID event. It ends with its commit, or with its only statement if the GTID is standalone.
package binlog
