// Package keyrotation replaces the keys of daemons and the fleet's CA, and spreads the CA's key among the keepers.
//
// Each daemon drives its own side with TrustRenew. The leader signs without a log entry, and records only what a daemon has proved and
// stored. A lost answer or a crash therefore leaves a key that works.
//
// While a CA is replaced, each identity shows a certificate from both CAs for one key. Nobody needs the old CA's key for that.
// The leader retires the old CA when every valid identity has confirmed the new one.
package keyrotation
