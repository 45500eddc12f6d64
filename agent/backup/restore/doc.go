// Package restore builds a MariaDB or MySQL data directory at a point in time, from the storage alone.
//
// A restore first joins the needed transactions into one local file, so an unreachable target fails before the large download.
// So does a wanted table that neither the backup's list nor that file has.
// It then prepares a full backup, and a private server applies the file as a relay log. That server never has a source.
// A client fed by mariadb-binlog would depend on its account's roles and on max_allowed_packet. The server's applier does not.
// The applier also counts its transactions and records their GTIDs with the data, which proves the result.
//
//	DIR/.zero-restore/data           the data directory; its files move to DIR after the proof
//	DIR/.zero-restore/relay.000001   the transactions
//	DIR/zero-kept/.zero-restore/     what [Request.Keep] leaves, with restore.json
//
// Like a replica, the replay uses global values where the log lacks a session's. sysdate-is-now and des-key-file are not
// recorded, and max_allowed_packet is 1 GiB; these matter only for statement-based logging.
package restore
