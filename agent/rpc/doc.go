// Package rpc serves the agent's gRPC API: health, reflection, and the services of package agentpb.
//
// The package translates and decides nothing. Clones and backups belong to their own packages, and outlive the calls
// that start them. Health and reflection are open to every caller. Every other method needs the token, a client
// certificate, or the identity of an operator. Viewers may make the status calls. On loopback without a token or a CA, anybody may.
package rpc
