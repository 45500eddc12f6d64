package api

import "maps"

// ClientView lists the properties of a server that clients depend on, apart from its data. A missing field
// is unknown and does not count as a difference.
type ClientView struct {
	// Settings are the values that package transport/fit compares: server variables, clock and time zone
	// tables.
	Settings map[string]string `json:"settings,omitempty"`
	// Filters are the active replication and binary log filters, under the server's names for them.
	Filters map[string]string `json:"filters,omitempty"`
	// Events are the enabled events, as schema.name, at most MaxEvents. Asleep are the events that the server
	// disabled because they arrived by replication.
	Events []string `json:"events,omitempty"`
	Asleep []string `json:"asleep,omitempty"`
	// PrimaryEvents is the last Grant.PrimaryEvents. After a promotion, it lists only those that are still in Asleep.
	PrimaryEvents []string `json:"primaryEvents,omitempty"`
	// EventMarks are about Events and Asleep, and PrimaryMarks about PrimaryEvents.
	EventMarks   EventMarks `json:"eventMarks,omitzero"`
	PrimaryMarks EventMarks `json:"primaryMarks,omitzero"`
	// NoEvents is why the agent would not enable the previous primary's events; empty when no reason is known.
	NoEvents string `json:"noEvents,omitempty"`
	// Refused lists the configured users that cannot log in, with the error. Proxies test the logins, because
	// they have the passwords.
	Refused map[string]string `json:"refused,omitempty"`
	// Damaged lists the InnoDB tables that do not open, as schema.name with the error; at most MaxDamaged.
	Damaged map[string]string `json:"damaged,omitempty"`
	// XA is nil on MySQL, from an older agent, and if the server has too many to list.
	XA *PreparedXA `json:"xa,omitempty"`
}

// EventMarks keep a new primary from starting scheduled events that a person has stopped.
type EventMarks struct {
	// Altered is the time of each event's last CREATE or ALTER, in unix seconds. A replica gets that time with the statement, but
	// cannot see whether the statement has disabled the event.
	Altered map[string]int64 `json:"altered,omitempty"`
	// SchedulerStopped says that a person has turned event_scheduler off.
	SchedulerStopped bool `json:"schedulerStopped,omitempty"`
}

// Mark sets an event's time. It leaves out 0, which is unknown.
func (m *EventMarks) Mark(name string, altered int64) {
	if altered == 0 {
		return
	}
	if m.Altered == nil {
		m.Altered = map[string]int64{}
	}
	m.Altered[name] = altered
}

// Take adds the marks that from has about the named events.
func (m *EventMarks) Take(from EventMarks, names ...string) {
	for _, name := range names {
		m.Mark(name, from.Altered[name])
		m.SchedulerStopped = m.SchedulerStopped || from.SchedulerStopped
	}
}

// Equal compares two sets of marks.
func (m EventMarks) Equal(other EventMarks) bool {
	return m.SchedulerStopped == other.SchedulerStopped && maps.Equal(m.Altered, other.Altered)
}

// PreparedXA lists a MariaDB server's prepared XA transactions, by the checksums of their ids. A crash during
// XA COMMIT … ONE PHASE leaves one that no other server has.
type PreparedXA struct {
	All []uint32 `json:"all,omitempty"`
	Old []uint32 `json:"old,omitempty"` // those that the other servers' last views must list too
}

// MaxDamaged is how many damaged tables a ClientView names.
const MaxDamaged = 10

// MaxEvents is how many events a ClientView names of each kind.
const MaxEvents = 200

// Difference is a property in which clients would find a server different from the primary.
type Difference struct {
	Name      string `json:"name"`
	Primary   string `json:"primary"`
	Candidate string `json:"candidate"`
	Effect    string `json:"effect"` // what clients would see
	// Refuses means that clients would fail, or data would be altered or missing. A planned switch is refused
	// unless the operator accepts the difference.
	Refuses bool `json:"refuses"`
}

// UserLogins is the result of a proxy's test logins to a host group's servers as each configured user.
type UserLogins struct {
	Users int `json:"users"` // number of users tried
	// Refused are the errors by address and user; at most MaxRefused.
	Refused map[string]map[string]string `json:"refused,omitempty"`
	// Locked are the users whose password the proxy cannot read, with the reason; at most MaxRefused. They
	// cannot log in at that proxy. MoreLocked counts the rest.
	Locked     map[string]string `json:"locked,omitempty"`
	MoreLocked int               `json:"moreLocked,omitempty"`
	// Unread is why the proxy cannot read the host group's own password or CA. It uses those that it read before.
	Unread string `json:"unread,omitempty"`
}

// MaxRefused is how many refused logins, and how many locked users, a UserLogins names.
const MaxRefused = 50

// FilterReading is a server's filters at one moment.
type FilterReading struct {
	Filters map[string]string `json:"filters,omitempty"` // as in ClientView
	Error   string            `json:"error,omitempty"`   // why they could not be read
}
