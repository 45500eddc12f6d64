// Package outcome finds out whether a commit whose answer was lost has happened (R40).
//
// A marker is a row that counts commits. A transaction borrows one from its account's [Stock], and raises the count before its
// COMMIT is sent. The transaction and the count then last or vanish together.
//
//   - session.go and text.go say which statements get a marker.
//   - attempt.go changes the marker.
//   - opening.go runs a write with autocommit as a transaction, and wrap.go builds the answer that the write alone would have had.
//   - leftovers.go and diagnostics.go supply the ROW_COUNT() and the warnings that those statements overwrite.
//   - examine.go bars the first attempt after a failure, and reads the marker. decide.go repeats that until it has a verdict.
//   - older_copy.go notices that a dump has replaced the table meanwhile.
//   - stock.go claims rows of the table that package transport/markers describes.
//
// The package opens no connection and takes no ticket. The session does both, in marking.go and marking_doubt.go.
package outcome
