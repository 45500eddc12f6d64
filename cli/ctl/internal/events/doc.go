// Package events is "zeroctl events", which reads the recorded events, and "zeroctl watch", which follows changes as they
// happen.
package events
