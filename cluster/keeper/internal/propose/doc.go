// Package propose has the ways in which the rooms of the keeper write to the log. A refusal by the state machine is an error.
package propose
