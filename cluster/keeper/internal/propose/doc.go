// Package propose has the ways in which the components of the keeper write to the log. A refusal by the state machine is an error.
package propose
