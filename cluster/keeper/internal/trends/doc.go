// Package trends keeps 14 days of the host groups' lag, load, connections, queries and disks, outside Raft.
//
// The leader reads the heartbeats every second, and stores each figure's highest value of 5 seconds in the recent file.
// It also reads that file as a queue, and stores the highest values of 5 minutes in the long file. The queue's cursor is
// on a majority, so the minutes before a leader's death still reach the long file.
//
// Both files belong to package history, which replicates, repairs and bounds them. They are apart from the file of Zabbix
// values, so that neither displaces the other, and they need no hosts or items in Raft.
//
// An item is the FNV-1a hash of a host group's name. A value's clock is the start of its period, and its text is JSON:
//
//	{"s": seconds, "f": {"": {key: number}, server's name: {key: number}}}
//
// The keys are in row.go. A figure that was unknown throughout the period is absent.
package trends
