// Package phrase has the texts from which zeroctl and the console take a fact.
//
// Each text is stored or comes from released keepers, so its spelling is a format, and the tests pin it. The keepers write
// theirs in cluster/keeper/internal/phrase. Do not add a phrase for a new fact: give the fact a field.
package phrase
