// Package e2e holds the end-to-end tests. They run zero's four programs, MariaDB and ordinary clients: the mariadb command line,
// sysbench and a Python script.
//
// # Invariants
//
//   - A test observes from outside: command lines, exit codes, network answers, logs and rows.
//   - A test that disturbs a fleet restores its health before the next test begins.
//   - A panic, a fatal error or a data race in any log fails the test.
//   - A failed test prints the end of every log and keeps the directory.
package e2e
