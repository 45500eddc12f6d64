// Package redact removes passwords from what a server says, before the text reaches a log, a finding or the keepers.
package redact
