// Package backend is a connection to a MySQL or MariaDB server: its login, the proxy's own questions, and all state
// that belongs to the connection rather than to a client. A session may have several connections, and a connection
// may outlive a session.
package backend
