// Package conf is the fleet configuration: its YAML schema, its validation and
// the pure rules around it (versions, remapping of the writable datasource,
// secrets, diffs).
//
// One YAML document configures one cluster. Its parts are:
//
//	edition:      a number that selects better [Defaults] (optional)
//	basic:        name of the cluster and defaults
//	stop_service: when a proxy takes itself out of service (optional)
//	switch:       rules and times of the datasource switch (optional)
//	host_groups:  list of host groups and their datasources
//	users:        list of the users that clients log in with
//
// [Schema] lists every key with its kind, default and range. testdata/example.yaml shows them all. The
// sections host_group_clusters and schema_configs are refused, because zero does not shard.
//
// # Notation
//
//   - Package literal reads booleans, numbers, sizes and durations. A duration without a unit is seconds.
//   - write, read, prefer and never are comma-separated strings or YAML lists. A datasource's index is its
//     position in write.
//   - A password is a reference, ${file:/absolute/path} or ${env:NAME}. [Parse] checks only its syntax.
//     [ResolveSecret] resolves it on the host that needs it. A literal needs [Options].Dev.
//
// # Invariants
//
//   - [Parse] is pure: the same bytes give the same result on every host.
//   - Parse reports up to [MaxErrors] errors in line order, each with line, column and path.
//   - Unknown keys, repeated keys, anchors, aliases, tags, block text and second documents are errors.
//   - Messages do not quote unvalidated text, so a misplaced password cannot reach a log.
//   - Limits (limits.go) are checked before allocation. An accepted document fits in one 512 KiB frame.
//   - A parsed [Config] has every value in range and every default filled in. No value means "unlimited".
package conf
