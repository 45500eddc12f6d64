// Package lists converts slices element by element, which package slices does not.
package lists
