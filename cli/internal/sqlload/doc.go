// Package sqlload runs an SQL dump on a primary, through its binary log.
//
// A dump is written to replace a whole server. The loader leaves out the parts that do so: the server's own databases and zero's,
// accounts, GTIDs, replication and global variables. It guards against ordinary dumps, and is no sandbox: the file runs with an
// administrator's rights, and the loader does not look into prepared statements or stored programs.
package sqlload
