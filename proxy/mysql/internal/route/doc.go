// Package route finds a replica that may serve a read, and keeps the connections on which such reads run.
//
// A replica may serve a read once it has applied a position that the primary gave after the read began. The position
// counts only if the proxy still had a lease for that primary when the answer came. All reads that wait at one moment
// share one question. Whatever fails here has a [Reason], and the caller then reads from the primary.
package route
