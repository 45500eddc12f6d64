// Package history stores the values of monitored items on a majority of the keepers, outside Raft.
//
// Values that arrive together form an immutable block. The receiving keeper gives the block a stamp, which is
// the time of arrival in Unix nanoseconds. Each keeper holds a set of blocks in one bbolt file. DESIGN.md gives the reasons.
//
// Fixed-size numbers are big-endian. A text is a uvarint length and that many bytes.
//
//	block   id | u32 size of the body | body
//	id      u64 stamp | u32 CRC-32C of the body
//	body    records, sorted by item and time
//	record  uvarint item's increase | varint clock's change | uvarint ns<<3|flags | text | log, with flag 2
//	flags   1 unsupported, 2 log, 4 position only
//	log     varints lastlogsize, mtime, timestamp, severity, eventid | text source
//
// The file has these buckets. Each row ends with the CRC-32C of its key and its value.
//
//	bodies     id | u16 number: a piece of the body
//	heads      id: u32 lowest clock | u32 highest clock | u32 records | u32 size of the body | uvarint increase of each item
//	spans      u64 first stamp of 2^36 ns: u32 lowest clock | u32 highest clock | u64 XOR of the ids' hashes
//	positions  u64 item: JSON of the item's newest log position
//	marks      "marks": fileState as JSON
package history
