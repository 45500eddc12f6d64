// Package stops answers "may this server stop?" for every part of the keeper.
//
// [Group.Cost] says what a stop costs. The table in table.go says which work refuses, waits for or cancels which other.
// Both are pure. Each caller decides which cost it accepts, because that depends on its flags, and a host's own stop is
// never refused. [Admit] makes simultaneous commands see each other.
//
// The state machine and the agents keep their own checks, because a heartbeat can be out of date.
package stops
