// Package supervise is the first process of a database container. It does what zeroctl setup and systemd do on a host: it
// prepares the server's files, and runs the agent and the server as its children.
//
// # Invariants
//
//   - The server starts read-only, and only while an agent answers. It dies with this process.
//   - If neither the agent nor its guard can fence the server, this process does.
//   - A new data directory appears whole, with zero's accounts and marked as empty (R42).
//   - A server that starts without the agent's account gets zero's accounts again, outside the binary log.
//   - A volume of another fleet, server or flavour is refused before anything runs on it.
//   - A stop hands the role over, then ends the server, and the agent last.
package supervise
