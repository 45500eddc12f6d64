// Package mariabackup runs MariaDB's programs for physical copies: mariadb-backup, mbstream and mariadbd.
//
// [Stream] copies a running server. [Extract] and [Prepare] turn that stream into a data directory, and [Own] hands the
// directory to the server's user. The programs read no option file of the host, and end with the calling process.
package mariabackup
