// Package tuning lists the server options that a host group may set, and checks and spells their values.
//
// No option names a path, runs code, affects logins or TLS, or weakens what a failover relies on. No value has a space,
// a quote or a comment sign, so it needs no escape in an option file or in SQL.
package tuning
