// Package access holds the one table of requests and roles, and judges every request by it.
//
// [Claims] compares a Hello with the caller's certificate. [Judge] then decides each request at a port, and [JudgeOrder]
// each order that a keeper sends back over a daemon's link. A request without a row is refused.
//
// The table says who may send a request. Its handler checks that the body names only what is the caller's: an agent's
// datasource, a proxy's cluster, a client's sections.
package access
