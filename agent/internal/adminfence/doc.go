// Package adminfence makes read_only stop the administrators of a MariaDB replica, as super_read_only does on MySQL.
//
// While the server is a replica, their READ_ONLY ADMIN lies in the role zero_repair, which a session takes with SET ROLE. The change
// stays out of the binary log. It is in the grant tables, so it lasts through restarts and FLUSH PRIVILEGES, and a clone brings it
// along. The loop repeats it after a replicated GRANT, and undoes it once the server is writable. No step of a switch waits for either.
//
// mariadb-upgrade cannot take a role, and reports success although its statements were refused. But it first waits for a lock on the
// data directory's mysql_upgrade_info. The agent holds that lock, gives the privilege back when it sees the file opened, and only
// then lets the upgrade begin. It takes the privilege again when it has the lock again.
package adminfence
