// Package firstwrite gives a new host group its first GTID.
//
// A switch proves by GTIDs that no write is missing, and it cannot tell an empty position from an unknown one. So the
// primary of a group that has never been written to logs one transaction that changes no data.
package firstwrite
