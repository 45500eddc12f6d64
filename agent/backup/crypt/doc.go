// Package crypt encrypts backups to public keys, in the format of age.
//
//	GROUP/encrypted.json   says that an agent of the host group encrypts
//
// A recipient is a public key, and an identity is its private key. A writer needs only recipients.
// A manifest names the recipients of its object, so a reader knows without the object whether it has the key.
//
// An agent verifies a new full backup with that backup's one-time key, which it then discards.
package crypt
