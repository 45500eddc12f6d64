// Package link reads and writes MySQL packets on one connection, and passes them to another without a copy.
// The proxy uses it towards clients and towards servers.
package link
