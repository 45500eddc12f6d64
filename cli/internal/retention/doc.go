// Package retention tells an operator which backups a change of the configuration deletes, in the same words for zeroctl and the console.
package retention
