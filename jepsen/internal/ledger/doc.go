// Command ledger runs the tests that the gate leaves out, and records their results in jepsen/ledger.tsv.
//
//	ledger due [-for DURATION] [-rows REGEXP]   runs failed rows, then new ones, then the oldest; without -for, all
//	ledger update [-results DIR]                adds the rows of new tests, and removes those of deleted ones
//	ledger check [-results DIR]                 fails if update would change something, or if a test runs nowhere
//
// DIR has the output of go test -json of a whole gate. The working directory is the root of the checkout.
//
// The file has a header, and then a line for each row, with these columns between tabs. A dash is an empty value.
//
//	name     "test DIR.NAME", "package DIR" and "scenario NAME" are discovered; a person adds "part NAME"
//	result   new, passed, slow (passed, but missed a speed), skipped or failed
//	ran      when the last run ended
//	seconds  how long it took, with its builds
//	passed   the last commit at which the row passed
//	seed     ZERO_SEED of a failed run, which the next run repeats
//	aging    2 for a row that has left the gate, and is therefore due twice as often; otherwise 1
//	command  for bash; update keeps one that a person has changed
package main
