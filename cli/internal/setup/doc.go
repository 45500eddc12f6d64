// Package setup makes a host with systemd part of a fleet, and takes it out again. It is behind zeroctl's setup, join, invite and leave.
//
// A command first looks at the host and the fleet, and changes nothing. Its decisions become a record, from which the steps of its plan
// follow. After the operator's consent it stores the record, and adds each step that has ended. Every step can be repeated, so a
// killed command resumes with the step that it was in. The record holds no setting that a daemon reads.
package setup
