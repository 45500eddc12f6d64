// Package boltpages checks the structure of a bbolt file before bbolt opens the file.
package boltpages
