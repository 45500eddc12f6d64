// Package directory is a proxy's replica of the keepers' services, tunnel nodes, clients and transfers.
//
// Lookups never use the network. The replica keeps its last rows while no keeper is reachable. Only the
// services outlast a restart of the proxy, because a tunnel needs a new login at the keepers.
// Each update moves all tables to one later state of the keepers, and may skip the states in between.
//
// Rows are shared and must not be changed. A row keeps its pointer until its content changes.
package directory
