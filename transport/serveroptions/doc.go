// Package serveroptions reads the options that mysqld and mariadbd print with --print-defaults.
package serveroptions
