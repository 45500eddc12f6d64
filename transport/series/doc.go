// Package series holds what agents, proxies, keepers and zeroctl must all know about the release series of MariaDB and MySQL.
package series
