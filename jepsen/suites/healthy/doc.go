// Package healthy tests one property: if `zeroctl status` exits with 0, the next failover works.
//
// A run starts a site of three keepers, two proxies and three servers on hosts of their own, and a client that writes.
// It applies some entries of a catalogue, and waits for status to settle.
//
//  1. After the harmless entries, status must exit with 0.
//  2. After the harmful entries, the run types the commands of the findings until status exits with 0.
//     Where no command can exist, the run undoes an action, but only if a finding of the expected kind names the right subject.
//  3. The run kills the primary. A replica must take over and accept writes. It must have every acknowledged row,
//     and every surviving server without a filter must have the same tables.
//
// A seed draws the entries, their victims, the primary's death, the pool and the read split. The flags pick what runs:
//
//	-seeds 1,2,10-20                    these seeds; the default is three fixed seeds
//	-draw 40                            so many seeds, which ZERO_SEED draws
//	-entries brake,agent-disk-full@db3  these entries together; db2, the likely candidate, is the default victim
//	-death host                         with -entries and -each: the primary's host is lost, not only its process
//	-each REGEXP                        each matching entry alone; it must then also be reported
//	-turns 6                            with -each: up to so many entries take turns on one site; with -entries: those take turns
//
// Entries that take turns share one site and one failover. Each harmful one must be reported and mended before the next begins.
// The harmless ones follow together.
//
// With -entries and -each, ZERO_FEATURES=pool, split or pool+split turns those features on.
// ZERO_BIN names the programs, which may be those of a release. ZERO_FLAVOR=mysql plays the catalogue on MySQL.
package healthy
