// Package upgrade tests that today's programs open what released programs stored.
//
// The programs of each release, built from git history, run a whole installation and stop. Today's programs then start on the same directories.
// Only the last release runs beside today's programs. Its installations are upgraded under load: an open one, which is then closed,
// and others of both flavours at a low feature level, with edition 0, with the WAL log store and with the settings of zeroctl setup.
// Tunnel clients and nodes of both versions work together.
// `make upgrade` runs the tests, and `make mysql` those on MySQL.
// G13 in package chaos covers the mixed versions of a rolling upgrade.
package upgrade
