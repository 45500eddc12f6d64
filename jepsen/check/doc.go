// Package check decides from a run's records whether zero kept its guarantees.
//
// The records are client histories, the keepers' data directories and logs. Each checker is a function from records to a [Verdict].
// No checker talks to a process, reads a clock or draws a random number.
//
//	guarantee                         checker
//	I1  linearizable                  Resolve, then Linearizable; for several sections: Transactions
//	I2  acknowledged is durable       Set, InLog
//	I3  keepers agree                 SameLog, SameState, SameStates
//	I4  one primary                   OnePrimary
//	I5  no lost database write        NoLostWrite
//	I9  leases, fencing tokens        Lease, Fencing
//	I10 exactly once                  Counter
//	I12 available after a heal        Available, Recovery
//	I14 no crash                      LogScan
//	I15 one owner of a tunnel client  OneOwner
//	    sessions of one client        Monotonic
//	    enough was answered           Enough
//
// # Order of use
//
// Call Enough on the raw operations, and stop the keepers. Then call ReadRaftLog, SameState, Merge, InLog, Resolve and Linearizable.
// Counter takes the raw operations, because it compares the answers to retries.
//
// # Invariants
//
//   - A verdict is OK only if the checker examined something and found no problem.
//   - An undecided check is Unknown, which is a failure. Causes are a timeout, a missing file, too long a history or too short a log.
//   - A checker reports a problem only if no allowed behaviour explains the records.
//   - Data directories are only read. Their keepers must be stopped.
//
// # A history on disk
//
// Each line is one operation in JSON:
//
//	{"client":3,"kind":"cas","key":"a/b","value":"v7","version":6,"call":1500000,"return":1900000,"outcome":"ok",
//	 "gotVersion":7,"session":"s3","seq":12}
//
// Times are nanoseconds since the run's start. Zero fields are omitted, and unknown fields are refused.
// A version conflict is Refused, an oversized or rate-limited request is Failed, and an expired session is Unknown.
package check
