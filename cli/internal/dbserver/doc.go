// Package dbserver prepares a running MariaDB or MySQL server for its agent, and undoes that.
//
// It reads the server's state, compares it with the servers of a host group, and writes option files, certificates and
// accounts. It knows neither the keepers nor a service manager, so its caller restarts the server.
//
// There are two option files. The first has what any replicating server needs, such as server_id and log_bin. It is safe on
// a primary without an agent, and stays when zero goes. The second makes the server start read-only and wait for its agent.
package dbserver
