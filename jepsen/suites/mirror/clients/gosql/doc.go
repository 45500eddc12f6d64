// Command gosql is the mirror's client for github.com/go-sql-driver/mysql.
// Package mirror runs it against a server and through a proxy, and compares the two outputs.
package main
