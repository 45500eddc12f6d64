// Package hangup lets a command that works on this host outlive its terminal.
//
// Each run has a directory below ~/.local/state/zero/work:
//
//	lock         held while the command runs
//	record.json  a work.Item, written at the start and at the end
//	output       the command's messages and its answer, but no data that it writes to the standard output
//	step         the last line of progress
package hangup
