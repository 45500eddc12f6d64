// Package app joins what every command of zeroctl needs: the streams, the printer, the connection to the keepers and the
// clock. Commands are functions that take an *App, and keep their own state themselves.
package app
