// Package hosts installs zero's Debian package on separate hosts, follows the manual, and injects faults.
//
// A host is a set of namespaces: network, mounts, processes and host name. Each host has the address that the manual gives it.
// The hosts run Debian's MariaDB and zero's daemons from their packaged unit files.
//
//	docs/start/install-by-hand.md    ──┐                     k1 k2 k3   p1 p2   db1 db2 db3   ops
//	docs/operate/maintenance.md  ──┼─ Block ─▶ Lab.Type ─▶ bash, on the hosts that the block's first line names
//	docs/runbook.md    ──┘
//
// A block of the manual is fenced as "sh". Its first line is a comment that begins with "# on" and names hosts.
// A block that was not run fails the test.
//
// The pages that restore a table, a host group and a site run on the same installation. The flag -night picks among them.
// Every host has the backup storage at /mnt/backups.
//
// # Invariants
//
//   - No process or mount outlives a run, even a killed run. The run has its own namespaces (package enter).
//   - The package is installed only into a host's overlays, never onto the machine.
//   - No traffic passes between the hosts and the outside.
//   - This package imitates systemctl, apt-get and ssh. The imitations refuse unknown commands and settings.
package hosts
