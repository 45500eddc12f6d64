// Package testdir gives tests data directories that a busy disk does not slow down. Only tests import it.
package testdir
