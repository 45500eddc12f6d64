// Package fit compares a candidate with the primary in the settings, accounts and filters that clients depend on. It also
// holds the [Verdict] on a replica's data, which keepers and agents share.
package fit
