// Package tasks starts, follows and prints the keepers' long tasks, for the commands about clones and backups.
package tasks
