// Package store keeps objects in S3-compatible storage or in a directory.
//
// An object appears whole or not at all. A key is a clean relative path, and no element of a key begins with a dot.
// The S3 client uses only the configured endpoint and keys. It reads no environment, and follows no redirect.
package store
