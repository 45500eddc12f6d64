// Package connection is how zeroctl reaches the keepers. Conn owns one run's endpoints, identity and client, and gives
// each request a deadline. Client implements Keepers with package transport. Reader makes the reads that the commands and
// the console share.
package connection
