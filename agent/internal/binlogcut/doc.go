// Package binlogcut lets a crashed MySQL primary rejoin its group without a clone (R45).
//
// A commit that waits for a semi-sync acknowledgement is in the binary log, and only prepared in InnoDB. Crash recovery
// commits such a transaction if it is in the last binary log, and otherwise rolls it back. So after a lossless failover
// a [Cutter] truncates that log before the first transaction that the new primary lacks. A [Record] says from which
// transaction on the crashed process made its commits wait.
package binlogcut
