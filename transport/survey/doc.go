// Package survey judges the tables and accounts of a server whose data comes into zero, by adoption or by a copy. It only
// reads, and needs no more than SELECT and SHOW VIEW.
package survey
