// Package search lists the archived transactions of a host group by time, table and kind of statement.
//
// A search follows the line that a restore would replay. Its result says what it could not read or understand,
// so that an empty list never hides a transaction.
package search
