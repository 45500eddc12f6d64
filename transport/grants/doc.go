// Package grants reads the output of SHOW GRANTS, on MySQL and MariaDB. That output includes the session's active roles.
// Its lines hold a password's hash, which nothing here returns.
package grants
