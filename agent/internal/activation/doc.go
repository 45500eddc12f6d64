// Package activation stops the systemd socket units that would start the database server.
//
// While such a unit listens, any connection starts a server that the agent has killed or stopped for a clone. A dead
// server also seems to hang, because systemd accepts its connections. A running server keeps the sockets that it was passed.
package activation
