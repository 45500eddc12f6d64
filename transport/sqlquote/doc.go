// Package sqlquote finds the ends of strings, quoted names and comments in the SQL of MySQL and MariaDB, without allocating.
// It also quotes names. The proxy's classifier, its digests and package sqlscan all use these rules.
package sqlquote
