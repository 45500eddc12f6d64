// Package locks reports the sessions that others wait for. An agent finds them on its server, where a proxy's client has
// the proxy's address. So the leader asks the proxies whose session each is.
package locks
