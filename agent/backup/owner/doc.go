// Package owner keeps a host group's archive for one cluster.
//
//	GROUP/owner.json   the id of the cluster whose agents may write and delete below GROUP
//
// A [Guard] wraps a storage, and compares that record with the keepers' cluster id before it writes or deletes.
// Recovered keepers have a new id, and older archives have no record. An agent then adopts the archive if its server
// provably continues the archive. Names, addresses and GTIDs prove nothing alone, because a staging copy of the settings
// produces the same ones. [Assign] is the operator's way around a missing proof.
//
// A server continues the archive if it has all transactions of the last primary, or was restored to the end and has no source. A
// last primary outside the group must also have been silent for 30 s.
//
// An exclusive archive accepts only one proof: the server still has a binary log file that it has archived there. Recovered
// keepers pass that test. A restored copy does not, because no backup has binary logs.
package owner
