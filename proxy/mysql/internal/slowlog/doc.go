// Package slowlog writes slow statements to a file, in the format of a server's slow query log.
//
// [Log.Add] never waits. One goroutine writes the file, and entries that it cannot take or write are counted as dropped.
// Several processes may share a file. The file may be renamed, removed or truncated at any time.
//
// An entry is:
//
//	# Time: 261227  7:47:32
//	# User@Host: app[app] @  [10.0.0.5]
//	# Thread_id: 1879048193  Schema: shop  QC_hit: No
//	# Query_time: 2.000311  Lock_time: 0.000000  Rows_sent: 1  Rows_examined: 0
//	# Rows_affected: 0  Last_errno: 0
//	# Wait_time: 0.000012  Server_time: 2.000299
//	# Host_group: orders  Server: 10.0.0.21:3306  Digest: 3f9a0c6e12b47d58
//	use `shop`;
//	SET timestamp=1798357650;
//	select sleep(?);
package slowlog
