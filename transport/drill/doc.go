// Package drill repeats harmless checks of what only an emergency needs, and keeps their newest results.
//
// A result is unknown until its check has run, after two errors in a row, and when it is outdated. So a check that hangs
// cannot keep an old "all is well" alive. Agents, proxies and keepers each run one [Schedule].
package drill
