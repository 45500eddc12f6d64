// Package shutdown prepares the stop of a database server.
//
// [HandOver] and [Announcer] have the keepers move the server's role first. They talk through files in the agent's data
// directory, so only root and the agent's user can ask, and a request survives a restart of the agent.
//
// [AbortedStart] brings back a MariaDB server that has stopped itself in crash recovery.
//
// The rest keeps the shutdown of a MySQL primary from losing a confirmed write (R32).
//
// A MySQL server that shuts down answers OK to the commits that still wait for a replica. [Prepare] runs before the
// shutdown, so that no commit waits. [ClosedLog] reads afterwards what a shutdown without it may have confirmed.
// [Watcher] fences a primary whose shutdown has begun, so that a failover need not wait for its end.
package shutdown
