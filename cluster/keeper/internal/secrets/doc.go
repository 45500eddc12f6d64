// Package secrets stores passwords for operators and proxies, and passes changes of database accounts to a primary's agent.
//
// Raft holds only ciphertext: a nonce of 12 bytes, the value under AES-256-GCM, and the tag. The name and the cluster are
// authenticated with it. The key derives from the CA's, because exactly the keepers and the offline join file have that one.
//
// A user's new password is a new secret, which a new version of the configuration names. Proxies therefore
// acknowledge it, catch up with it and roll it back as they do with any other change.
//
// The passwords of zero's own accounts instead change under their names, so that no rollback or stale push brings an old one
// back. The leader takes the steps of api.PasswordStep, and records each in one more secret. Each agent changes its own server
// outside the binary log: a delayed replica would get a logged change hours late, and a replay of the archive would repeat it.
package secrets
