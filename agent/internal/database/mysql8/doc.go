// Package mysql8 runs the operations of package mysql on MySQL 8.0.33 and later.
package mysql8
