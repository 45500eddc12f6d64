// Package directory is the keeper's feature for services, tunnel nodes, tunnel clients and transfers.
//
// The feature validates writes, ends the registrations of silent nodes, and sends each node the rows
// that changed. Only nodes receive the digests of tokens. Nobody receives the digest of an AuthCode,
// except in a snapshot.
package directory
