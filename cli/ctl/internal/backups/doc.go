// Package backups is "zeroctl backup". "create" and "status" only ask the keepers. The other commands open the backup
// repository, which needs Linux: elsewhere, and with the build tag portable, they refuse.
package backups
