// Package backup archives a MariaDB or MySQL server's binary logs, purges them safely, and reads the archive.
//
//	GROUP/binlog/LOG/FROM-TO.zst      a segment: the file's header, then its bytes FROM to TO, compressed
//	GROUP/binlog/LOG/FROM-TO.zst.age  the same, then encrypted with age
//	GROUP/binlog/LOG/FROM-TO.json     the segment's manifest, written after the segment
//	GROUP/index/1/DAY.jsonl.gz        the index: one line for each file that was created on that day
//	GROUP/flush/ID.json               the manifest of a requested backup, written after its segments are verified
//
// LOG identifies one file by its first bytes, because RESET MASTER and clones reuse file names.
// An incident at a file's end gets a segment without transactions.
// A segment is a valid binary log of whole, committed transactions. A file's chain is a sequence of segments from offset 0
// without gap or overlap. The storage is the only record of the chain, so a killed agent resumes from a listing.
//
// The index is a cache of the manifests, in which a summary replaces each uneventful stretch of segments. A line also has a
// fingerprint of the file's listing. Writers of segments therefore need not know the index: see [Archive.Overview].
//
// A MySQL manifest has [MySQLFormat]. Its outline has a word SET@WRITER@FIRST@LAST for each [Run], with times in microseconds.
//
// Files that are held across a RESET MASTER still leave a gap if the agent may not write in their directory, or if replicated
// transactions follow the errant FLUSH. Any other failure to link prevents the reset.
package backup
