// Package claim lets the agents of a host group agree through the storage on who does a piece of work.
//
// A claim is an empty object that its agent renews. A storage has no compare-and-set, so two claims that meet both withdraw.
package claim
