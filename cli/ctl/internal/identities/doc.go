// Package identities is "zeroctl trust": it founds a fleet's CA, issues, renews and revokes identities, and sets whether
// the fleet requires mTLS.
package identities
