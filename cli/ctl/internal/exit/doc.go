// Package exit has zeroctl's exit codes and the errors that carry one. It maps every api.Code to an exit code, and advises
// on the next step.
package exit
