// Package redact keeps rows and passwords out of logs, findings and events. A server's error quotes the statement or the value
// that has failed, so zero passes on only its number, its table and its position.
package redact
