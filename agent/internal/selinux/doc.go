// Package selinux labels the directories that the agent creates for a database server.
//
// A new file takes its directory's label, and keeps it when it is renamed. Beside the data directory that is the label of
// /var/lib, under which the server may neither write a copy nor open the files that a clone moves in.
package selinux
