// Package journal adapts a daemon's log to systemd's journal.
//
// Each line gets its priority, so that `journalctl -p warning` finds it. It loses the time and the program's name, which the
// journal adds itself. A stop of journald closes a service's standard error for good, so the writer then opens a new stream.
package journal
