// Package mariadb runs the operations of package mysql on MariaDB 10.6 and later. DESIGN.md, in that package, explains the SQL.
package mariadb
