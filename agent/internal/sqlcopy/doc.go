// Package sqlcopy copies a running server through SQL alone into a new private server, at an exact GTID position.
//
// It needs no SUPER or RELOAD, and locks no table. mysqldump needs FLUSH TABLES WITH READ LOCK for an exact position, which
// hosted servers refuse, and which makes all writes wait behind a long query. Both dump programs also round FLOAT values,
// so that row events would not find their rows in a table without a key.
//
//  1. examine.go refuses a source whose copy would be incomplete.
//  2. catalog.go and accounts.go read the definitions and the grant tables, and load.go creates them.
//  3. snapshot.go opens a transaction, and finds its position. Definitions are not transactional, so they are read again, and
//     must be unchanged.
//  4. rows.go copies one table at a time. It holds only that table's metadata lock, and gives up when a statement waits for it.
//  5. load.go adds the triggers and events.
package sqlcopy
