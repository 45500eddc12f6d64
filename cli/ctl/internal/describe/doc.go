// Package describe words the state of a database server or host group, so that every table of zeroctl says it alike: role,
// lag, GTID sets, binary log position and maintenance.
package describe
