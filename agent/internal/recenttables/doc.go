// Package recenttables finds the tables that a MariaDB server wrote shortly before it crashed, so that they can be compared first.
//
// The binary log names the tables of the last transactions. It lacks a TRUNCATE or other DDL that the crash interrupted, or
// that recovery cut from the log, so the times of the tables' files count too. Nothing is stored, because both outlast restarts.
package recenttables
