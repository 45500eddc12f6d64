// Package optionfiles checks that a server's next start will be safe (R21): read-only, neither replicating nor acknowledging.
// It asks the server's own program with --print-defaults, because only that knows every file, group and include.
package optionfiles
