// Package core is what MariaDB and MySQL share beneath package mysql: the data types and errors, sessions, the server's lanes,
// change lock and process, the TLS of replication, and the operations whose SQL is the same on both.
package core
