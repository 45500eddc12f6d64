// Package files writes the files that hold secrets or state. Each is synced, only its owner may read it, and a failed
// write leaves no part behind.
package files
