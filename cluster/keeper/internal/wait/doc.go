// Package wait sleeps until a context ends.
package wait
