// Package durable stores small files that must survive a crash.
//
// Write replaces a file atomically: temporary file, fsync, rename, fsync of the directory. Lock reserves a
// directory for one process until that process exits. VolumeOf measures the free space.
package durable
