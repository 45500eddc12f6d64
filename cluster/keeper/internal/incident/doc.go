// Package incident folds findings under their cause, and turns those that announced work explains into notes.
//
// [Fold] is a pure function over the table in classes.go. [Ledger] remembers who is away on purpose.
package incident
