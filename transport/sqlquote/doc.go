// Package sqlquote finds the ends of strings, quoted names and comments in the SQL of MySQL and MariaDB.
// The proxy's classifier, its digests and the agent's backup scanner all use these rules. Nothing here allocates.
package sqlquote
