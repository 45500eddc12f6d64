// Package passwordrotation is an agent's part in a rotation of zero's own passwords, and keeps the administrator's and the
// package's login of a clone. The keepers lead the rotation, in their package secrets.
//
// The guard, the stop hooks and backups read the agent's password for each login. So at every instant the server accepts the
// stored one: it gets a new password before the files do, and loses the old one after them.
package passwordrotation
