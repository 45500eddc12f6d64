// Package compare compares the definitions and rows of a live group's servers, and writes to none of them.
//
// The primary's agent logs in to every server and works through one slice for each order. The cursor holds all of its progress,
// and the agent only keeps lists of names between slices (inventory.go).
//
// Whatever is equal on all servers has passed, whenever each was read. Whatever is unequal may only be in transit, so it is read
// again at one point of history: rows under a short lock on the primary (still.go), and definitions in a period without DDL
// (ddl.go). DESIGN.md gives the method and its limits.
//
// Opener uses the same account to find the tables of one server that do not open.
package compare
