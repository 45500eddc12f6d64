// Package hosts installs zero's Debian package on separate hosts, follows the manual, and injects faults.
//
// A host is a Debian system in systemd-nspawn, with systemd as its first process, sshd, apt, and the address that the manual gives it.
// make host-image builds the hosts' root file system. The hosts need root, Linux 5.14, overlayfs and a writable cgroup2.
// They run Debian 12. With DEBIAN=13, make hosts and make lab build Debian 13 and name it in ZERO_DEBIAN.
//
//	docs/start/install*.md      ──┐                     k1 k2 k3   p1 p2   db1 db2 db3   ops
//	docs/operate/maintenance.md ──┼─ Block ─▶ Lab.Type ─▶ bash, on the hosts that the block's first line names
//	docs/runbook.md             ──┘
//
// A block of the manual is fenced as "sh". Its first line is a comment that begins with "# on" and names hosts.
// A block that was not run fails the test.
//
// TestSystemd installs with zeroctl setup, stops journald, freezes the daemons and keeps them from starting.
// TestManual installs by hand, and goes on with the pages that restore a table, a host group and a site. The flag -night picks.
// TestGuides types the runbook and the restores on a fleet of zeroctl setup, and TestReleasedFleet upgrades one that a release has made.
// TestReadme types the README's installation, and TestMySQLFileCapability gives mysqld the capability that it has on RHEL.
// TestSites moves in from a plain server, and between two fleets.
// Every host has the backup storage at /mnt/backups.
//
// make lab keeps three hosts up, and writes bin/lab, which runs commands on them, reboots them and cuts their power.
//
// # Invariants
//
//   - No process, mount or cgroup outlives a run, even a killed run. The run has its own namespaces (package enter).
//   - Packages are installed only into a host's overlay, never onto the machine. A host's /sys and /proc/sys are read-only.
//   - No traffic passes between the hosts and the outside.
//   - A process has one lab at a time, because all labs have the same addresses.
package hosts
