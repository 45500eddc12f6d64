// Package logname names a binary log file in the archive: CREATED-SERVERID-FILE-HASH.
package logname
