// Package progress ends work that has stalled, and lets work that advances take as long as it needs.
// It replaces a timeout wherever the duration grows with the data.
package progress
