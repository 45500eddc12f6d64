// Package statefile declares everything in an agent's data directory, and reads, writes and clears the state files.
//
// A [Row] of the table in table.go says how a file is stored, what a reader gets if it is damaged, what follows a failed write,
// and which events clear it. The file's owner defines the content, and reaches the disk only through a [File].
//
// The agent opens its directory with [Open]. From then on, failed writes are repeated, and [Clear] reaches the owners' copies
// in memory. A File finds the open directory by its path, because the released configurations of clones, backups and the
// database server carry only paths. Where no agent has opened the directory, a failed write only returns its error.
package statefile
