// Package load writes through proxies at a fixed rate, and later accounts for every acknowledged write. sysbench cannot detect a lost write.
//
// The load is open-loop: writes are due at fixed times, and latency counts from the due time. Waiting clients thus hide no pause.
// Half of the connections write single rows, and the other half write transactions.
// Each write puts its number in one or two rows. The number is not the table's key, so a duplicated write leaves extra rows.
//
// A planned switch must cause none of the three kinds of error:
//
//   - in doubt: the outcome of a COMMIT or a single write is unknown.
//   - aborted: the transaction ended before its COMMIT.
//   - other: any other error.
//
// Blackout and steady gap are one measure over two spans: the longest time without an acknowledged write through any proxy.
package load
