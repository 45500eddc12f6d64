// Package verdict decides whether a replica has its group's data, from heartbeats and from the last comparison of rows.
//
// The leader uses the verdict for candidates, split reads, donors and backups. It also sends it to the replica's agent, which
// decides about /replica, scheduled backups and the archive, with filters that it reads itself.
package verdict
