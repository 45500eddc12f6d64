// Package clients looks after what a server's clients depend on beyond its rows: settings, filters and scheduled events.
// It also keeps the verdict on a replica's data.
package clients
