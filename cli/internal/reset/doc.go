// Package reset is the programs' reset command, which sets a stopped program's state aside. It deletes nothing: the files
// move to before-reset/TIME in their data directory, which no program reads.
package reset
