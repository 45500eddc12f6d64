// Package finding has the table of all kinds of [api.Finding], and words a finding and its commands.
//
//	kind.go       a kind, and how it makes a finding
//	kinds_*.go    the table, one file for each topic; docs/runbook.md has a row for each kind
//	command.go    commands that an operator can type
//	list.go       lists of findings: their limits, and the lines of older programs
package finding
