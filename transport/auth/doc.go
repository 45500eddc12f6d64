// Package auth loads, reloads and creates the TLS certificates of zero's programs, and compares tokens.
package auth
