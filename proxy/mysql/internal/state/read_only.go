package state

import "strings"

// InReadOnlyTransaction reports whether the server's flags show an open transaction that is read-only.
func InReadOnlyTransaction(s *State) bool { return s.status&transactionFlags == transactionFlags }

// ExpectsReadOnly reports whether the session has asked for its next transaction to be read-only. Only the server's flags prove that.
func ExpectsReadOnly(s *State) bool {
	text := s.once[nextAccess]
	if text == "" {
		text = latestOf(s, nextAccess, "transaction isolation access", "tx_read_only", "transaction_read_only")
	}
	text = strings.ToUpper(text)
	if _, value, assigns := strings.Cut(text, "="); assigns {
		value = strings.Trim(value, `'"`)
		return value == "1" || value == "ON" || value == "TRUE"
	}
	return strings.Contains(text, "READ ONLY")
}

// NextIsolation returns the statement that has set the isolation level of the current or next transaction alone, or "".
func NextIsolation(s *State) string { return s.once[nextIsolation] }

// PendingTransaction returns the SET TRANSACTION statements that hold until the current or next transaction ends.
func PendingTransaction(s *State) []string { return s.pendingTransaction() }

// setsIsolation reports whether the session has replaced the server's default isolation level.
func setsIsolation(s *State) bool {
	text := latestOf(s, nextIsolation, "transaction isolation access", "tx_isolation", "transaction_isolation")
	return text != "" && !strings.HasSuffix(strings.ToUpper(text), "DEFAULT")
}

// latestOf returns the latest recorded statement with one of the keys, or "".
func latestOf(s *State, keys ...string) string {
	var latest record
	for _, key := range keys {
		if r := s.records[key]; r.seq > latest.seq {
			latest = r
		}
	}
	return latest.text
}

// SnapshotNeedsPrimary is ReadsNeedPrimary for the first read of a read-only transaction. Warnings and a pending
// SET TRANSACTION are no obstacle, because the primary's connection gets a statement too.
func SnapshotNeedsPrimary(s *State) bool {
	return s.recordsIncomplete() || s.xa || s.savepoint || len(s.once) > len(s.pendingTransaction()) || s.PinReason() != ""
}
