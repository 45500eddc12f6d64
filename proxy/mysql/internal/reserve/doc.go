// Package reserve keeps the last of a server's max_connections free for replicas, agents and administrators.
//
// Only the server knows its connections: other proxies open some, and a commit that waits for a replica keeps its thread
// after its socket has closed. A server numbers its connections in sequence. So a count, plus the distance between the
// counting connection's id and a later id, is the most that the server can have had at that later login, whoever opened them.
// A login that fits under this bound needs no query, and proxies need not know of each other.
package reserve
