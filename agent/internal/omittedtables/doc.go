// Package omittedtables finds the tables whose rows a physical copy lacks. The agent's account sees no user's table, so the package
// reads each table's engine from the start of its .frm file:
//
//	offset  bytes
//	0       2      FE 01; a view begins otherwise
//	3       1      the engine's number
//	6       2      where the keys begin
//	14      2      the length of the keys; FFFF: see offset 47, 4 bytes
//	16      2      the length of the default row, which follows the keys
//	61      1      the engine's number of the partitions
//
// After the default row come the connection string and the engine's name, each after its length of 2 bytes.
// All numbers are little-endian.
package omittedtables
