// Package settings gives a program its flags, from one table: each row is a
// command-line flag, an environment variable and a key of a YAML file.
//
//	row "raft-heartbeat"  →  --raft-heartbeat  ZERO_RAFT_HEARTBEAT  raft-heartbeat:
//
// # Invariants
//
//   - The order of precedence is flag, environment, file, default. One source decides; lists are never
//     merged.
//   - Package literal reads every boolean, number, size, duration and list.
//   - An empty environment variable counts as unset.
//   - Any unknown, repeated or unreadable key makes the whole file invalid, and is reported with its line.
//   - Help, the example file and the reference are generated from the table.
//   - A secret's value is never printed.
package settings
