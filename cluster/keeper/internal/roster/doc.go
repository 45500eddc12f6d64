// Package roster keeps the fleet's roster: its mode, its CAs, and the keys that are enrolled or revoked.
//
// The leader begins trust from the keepers' files, enrols daemons, and answers the operators' trust commands.
// Every keeper copies the applied roster into its trust.Holder, which is all that the rest of the keeper reads.
// DESIGN.md has the reasons.
package roster
