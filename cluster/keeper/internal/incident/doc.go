// Package incident folds findings under their cause, and turns those that announced work explains into notes.
//
// [Fold] is a pure function over the table in table.go, which has a row for every kind. [Weigh] applies the rows' severities.
// [Ledger] remembers who is away on purpose, and [Timeline] when findings come and go.
package incident
