// Package notify tells receivers when an incident begins, gets worse and is over.
//
// The leader turns lasting findings and failovers into incidents, and queues their messages in the replicated state.
// A keeper without a leader sends one message itself, and has the next leader send the end.
package notify
