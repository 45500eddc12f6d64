// Package complete gives a shell the candidates for zeroctl's arguments and flags.
package complete
