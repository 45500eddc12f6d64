// Package history finds the surviving sequence of transactions in a host group's archive.
//
// The transactions of one GTID domain form a [Tree]. A lossy failover or a write on a replica starts a branch. A [Line] is
// the path from the root to one tip. Neither length nor age identifies the surviving tip, so the primary's agent stores a [Mark]:
//
//	GROUP/primary.json   the server that the keepers last confirmed as primary, and its GTID state at that time
//
// A GTID state alone cannot exclude a lost branch. Server 1 may lose 0-1-101, be rebuilt, and later write 0-1-300.
// But if gtid_binlog_state has 0-1-5 and 0-2-8 as its highest entries, server 2 wrote 6 to 8, because no other server has a
// number above 5. Such a range of one writer is a reign, and a line is a chain of reigns.
//
// A [Rewind] begins its history with one transaction of a made-up server, whose sequence number lies far ahead. The abandoned
// history is thus an ordinary branch. A record only says that the branch was given up on purpose, and when:
//
//	GROUP/rewinds/WRITER.json
//
// A standby's primary writes nothing, so its mark says that the source's writers continue the line. A history that a copy of the
// source has replaced is a lost branch, or lies on the line before a gap. A [SourceCopy] tells that gap from lost segments,
// and lets no walk pass it:
//
//	GROUP/copies/TIME.json
//
// A [Walk] reads a line from the segments of all servers. It accepts a transaction only directly after that transaction's predecessor.
//
// A session can give its transactions any timestamp. Such a wild timestamp dates nothing: the transaction's neighbours and
// the time of its upload do. A segment's Clock, which survives a merge, narrows that time to about a second.
//
// # MySQL
//
// A MySQL archive needs no tree, because the marked set names the surviving transactions. The manifests give their order.
// A [Path] offers the work of a line on either flavour.
//
// # Examples
//
// The comments of route (walk.go) and mysqlPath (mysql_path.go) follow a restore across a failover, GTID by GTID.
//
// # Reused GTIDs
//
// A write on a replica whose state went backwards is omitted if no other log has it, and the group provably had its GTID first.
// On MariaDB, another server must have archived the writer's last surviving GTID before the write. On MySQL, the proof is the
// primary's log or gtid_purged, or a log that went on longer.
//
// A MySQL rewind puts one GTID of an invented UUID into gtid_purged, so abandoned replicas get error 13114.
package history
