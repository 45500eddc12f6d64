// Package digest counts statements by their shape: the text without literals and comments, with lists folded.
//
// A [Table] has a fixed size. A statement that finds no room displaces a light one, whose figures move to the table's
// remainder, so the totals stay exact. A table never stores a literal. Where the end of a string is in doubt, the shape
// stops there with "…".
package digest
