// Package database holds the agent's SQL for its local server. Package core has what MariaDB and MySQL share, and the
// packages mariadb and mysql8 have what differs.
//
// agent/mysql is the released front of these packages, and gets no new operations. Write a new one as a method of core.Server,
// or of both flavors and [Operations]. A component reaches it from the front by a conversion:
//
//	holders, err := (*database.Server)(db).Greeted().LockHolders(ctx)
package database
