// Package sqlscan splits a statement that MariaDB has accepted into tokens. It finds names and literals, and knows no grammar.
package sqlscan
