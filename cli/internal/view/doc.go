// Package view holds what zeroctl and the console must show alike: the verdict on a fleet, the orders of query digests,
// and the formats of sizes, counts and times. It does no I/O.
package view
