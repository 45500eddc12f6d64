// Package notify tells receivers when an incident begins, changes and is over.
//
// The leader keeps one incident about each host group's availability (availability.go), and one for each other lasting finding
// (tracker.go). It queues their messages in the replicated state.
// A keeper without a leader sends one message itself, and has the next leader send the end.
package notify
