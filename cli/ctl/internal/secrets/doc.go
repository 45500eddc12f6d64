// Package secrets is "zeroctl secret": it lists, shows, deletes and recovers the secrets that the keepers store.
package secrets
