// Package store keeps objects in S3-compatible storage or in a directory.
//
// An object appears whole or not at all. A key is a clean relative path, and no element of a key begins with a dot.
// The S3 client contacts only the configured addresses, through HTTPS_PROXY if that applies, and follows no redirect.
// It reads the AWS variables only for a credential source that Config names.
package store
