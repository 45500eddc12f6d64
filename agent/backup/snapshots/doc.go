// Package snapshots keeps copies of the keepers' state in a host group's archive, for the loss of a whole site.
//
//	GROUP/keepers/CLUSTER/ID.snap.zst   a file of `zeroctl snapshot save`, compressed
//	GROUP/keepers/CLUSTER/ID.yaml.zst   the live configuration that names the host group, compressed
//	GROUP/keepers/CLUSTER/ID.json       the manifest, which is written last
//
// CLUSTER is the keepers' cluster id, and an ID begins with the time. The name of an encrypted object ends with ".age".
// An agent deletes only below its own cluster id, so the snapshots of an archive's former owner stay.
//
// Agents do this work because they have the storage's credentials and keys, which never reach the keepers.
// Every archive gets its own copies, so each can rebuild a site alone.
package snapshots
