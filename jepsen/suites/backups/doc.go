// Package backups tests binlog backups, purges, full backups and restores with real processes.
//
// A scene has a keeper, MariaDB servers with their agents, and the S3 server versitygw, each in its own network namespace.
// The agents reach the S3 server through a relay that injects faults. The tests need root.
//
// `make backups` builds versitygw and grpc-health-probe into bin/peers. ZERO_PEERS names another directory.
// The flag -long adds the kill matrices and the measurements.
package backups
