// Package upgrade tests that today's programs open what released programs stored.
//
// The released programs, built from git history, run a whole installation and stop. Today's programs then start on the same directories.
// Other installations are upgraded under load: an open one, which is then closed, and closed ones of both flavours.
// Tunnel clients and nodes of both versions work together.
// `make upgrade` runs the tests, and `make mysql` those on MySQL.
// G13 in package chaos covers the mixed versions of a rolling upgrade.
package upgrade
