// Package terminal has zeroctl's streams and environment, and what differs between operating systems in them: detecting a
// terminal, and reading without echo.
package terminal
