// Package rpc serves the agent's gRPC API: health, reflection, and the services of package agentpb.
//
// The package translates and decides nothing. Clones and backups belong to their own packages, and outlive the calls
// that start them. Health and reflection are open to every caller. Every other method needs the token or a client
// certificate. A port with neither is on loopback, and adds only the status calls.
package rpc
