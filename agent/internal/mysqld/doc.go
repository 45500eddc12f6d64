// Package mysqld runs a private MySQL server on a copy of a data directory, and turns such a directory into a stream and back.
//
// The stream is a tar archive of a directory whose server has shut down cleanly. It holds only directories and regular files.
package mysqld
