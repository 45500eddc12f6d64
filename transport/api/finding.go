package api

import (
	"fmt"
	"slices"
	"time"
)

// Severity says how soon a finding needs a person.
type Severity string

// A critical finding or a warning makes `zeroctl status` exit with 5. A note does so only if it has a Deadline.
const (
	SeverityCritical Severity = "critical" // writes fail or are at risk now, or the next failover would not work
	SeverityWarning  Severity = "warning"  // something needs a person soon
	SeverityNote     Severity = "note"     // a chosen state that an operator should remember
)

// Finding is one thing that zero checked and that an operator should know. Kind and Subject identify it.
type Finding struct {
	Kind     string   `json:"kind"` // stable, in lower case with hyphens, as in "replica-lag"
	Severity Severity `json:"severity"`
	Subject  string   `json:"subject"`         // a server's address, or the name of a host group, proxy, node, keeper or hook
	Group    string   `json:"group,omitempty"` // the host group, if the finding concerns one
	Text     string   `json:"text"`            // what is wrong, and what follows from it
	Remedy   string   `json:"remedy"`          // what to do, in words
	// Commands carry out the remedy when typed in turn. The list is empty where no command can, as for a full disk.
	Commands []RemedyCommand `json:"commands,omitempty"`
	Anchor   string          `json:"anchor"` // the place in the runbook

	// Since is when the finding began, as far as the leading keeper knows. It is zero if no leader has made the finding.
	Since     time.Time `json:"since,omitzero"`
	OrEarlier bool      `json:"orEarlier,omitempty"` // it may have begun before Since, under another leader

	// Incident is an opaque key that a cause shares with its consequences. It stays the same while they come and go, and
	// under another leader. Older keepers send none.
	Incident string `json:"incident,omitempty"`
	// Consequence is false for the one finding of an incident that is its cause now.
	Consequence bool `json:"consequence,omitempty"`
	// Peers are the subjects at the other end of a connection that fails. The note of announced work has the addresses of its keepers.
	Peers []string `json:"peers,omitempty"`
	// StopsWrites says that the application cannot write to Group, or to any host group if Group is empty.
	StopsWrites bool `json:"stopsWrites,omitempty"`
	// Deadline is set on the note of announced work, and on the findings that the work explains. Those are notes until then.
	Deadline time.Time `json:"deadline,omitzero"`
	// Unannounced is the severity that such a finding would have without the announcement.
	Unannounced Severity `json:"unannounced,omitempty"`
}

// Advise returns the finding with a remedy of its own.
func (f Finding) Advise(format string, args ...any) Finding {
	f.Remedy = fmt.Sprintf(format, args...)
	return f
}

// With returns the finding with further commands.
func (f Finding) With(commands ...RemedyCommand) Finding {
	f.Commands = slices.Concat(f.Commands, commands)
	return f
}

// RemedyCommand is one command of a remedy. It has either Shell or SQL, and no secret.
type RemedyCommand struct {
	// On is the address of a database server. SQL goes to that server, and Shell runs on its host.
	// A Shell command without On runs wherever zeroctl reaches the keepers.
	On    string `json:"on,omitempty"`
	Shell string `json:"shell,omitempty"`
	SQL   string `json:"sql,omitempty"`
}
