// Package apparmor lets a database server that AppArmor confines use zero's work directories.
//
// A package's profile attaches to the server's program. So it also confines the private servers of backups, restores and
// clones, whose directories an operator may choose. The rules therefore name those directories wherever they lie. They go
// into the profile's file in /etc/apparmor.d/local, which upgrades of the server's package leave alone.
//
// The directories that the profiles permit are no alternative. The server's user owns /var/lib/mysql-files, and could
// replace the files that a private server of root reads there. /var/tmp may be too small, or on another volume than the data.
package apparmor
