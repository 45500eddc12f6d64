package fsm

import (
	"slices"
	"strings"
)

// The bounds of the incidents and of their messages.
const (
	maxIncidents    = 1024
	maxMessages     = 256 // a further one replaces the oldest
	maxMessageBytes = 64 << 10
	maxTold         = 1024
)

// Incident is a trouble that receivers were told of. With it the next leader repeats no message, and sends the end.
type Incident struct {
	ID      string
	Key     string // of its findings; a later incident may have the same
	Group   string
	Subject string // of its cause
	Title   string
	Level   uint8 // how bad the receivers know it to be
	Since   int64
	Ended   int64    // 0 while it lasts
	Switch  uint64   // Number of the last failover that it covers
	Flaps   bool     // it began soon after the last one with its key
	Told    []string // receivers
	Kinds   []string // of the findings that they know of
}

// Message waits until its receivers have taken it.
type Message struct {
	Number   uint64 // index of its entry
	Time     int64
	Incident string
	Content  []byte
	To       []string // the receivers that still lack it
}

// RecordIncident stores an incident, and queues a message about it if To names a receiver.
type RecordIncident struct {
	Incident Incident
	Content  []byte
	To       []string
}

func (*RecordIncident) commandType() Type { return typeRecordIncident }

func (c *RecordIncident) apply(t *txn) ([]byte, *Refusal) {
	row := c.Incident
	size := len(c.Content) + len(row.Key) + len(row.Group) + len(row.Subject) + len(row.Title) + len(strings.Join(row.Kinds, " "))
	switch {
	case !validName(row.ID) || !validName(row.Told...) || !validName(c.To...):
		return nil, refuse(CodeBadRequest, "an incident's id and its receivers have 1 to %d bytes each", maxName)
	case size > maxMessageBytes || max(len(row.Told), len(c.To)) > maxTold:
		return nil, refuse(CodeTooLarge, "an incident has at most %d bytes and %d receivers", maxMessageBytes, maxTold)
	}
	t.put(tableIncidents, &row)
	if t.count(tableIncidents, maxIncidents+1) > maxIncidents {
		return nil, refuse(CodeRateLimited, "%d incidents are stored: no more can be", maxIncidents)
	}
	if len(c.To) == 0 {
		return nil, nil
	}
	if queued := all[Message](t.Txn, tableMessages, nil); len(queued) >= maxMessages {
		t.drop(tableMessages, queued[0])
	}
	t.put(tableMessages, &Message{Number: t.index, Time: t.header.Time, Incident: row.ID, Content: c.Content, To: c.To})
	return nil, nil
}

// ForgetIncident deletes an incident. Its messages stay.
type ForgetIncident struct{ ID string }

func (*ForgetIncident) commandType() Type { return typeForgetIncident }

func (c *ForgetIncident) apply(t *txn) ([]byte, *Refusal) {
	if row := first[Incident](t.Txn, tableIncidents, key(c.ID)); row != nil {
		t.drop(tableIncidents, row)
	}
	return nil, nil
}

// SettleMessage records that a receiver has taken a message, or will not get it.
type SettleMessage struct {
	Number   uint64
	Receiver string
}

func (*SettleMessage) commandType() Type { return typeSettleMessage }

func (c *SettleMessage) apply(t *txn) ([]byte, *Refusal) {
	old := first[Message](t.Txn, tableMessages, number(c.Number))
	if old == nil {
		return nil, nil
	}
	row := *old
	row.To = slices.DeleteFunc(slices.Clone(old.To), func(name string) bool { return name == c.Receiver })
	if len(row.To) == 0 {
		t.drop(tableMessages, old)
	} else {
		t.put(tableMessages, &row)
	}
	return nil, nil
}

// Incidents returns the open incidents, and those that have ended lately.
func Incidents(s *State) []*Incident { return all[Incident](s.txn(), tableIncidents, nil) }

// Messages returns the messages that wait, the oldest first.
func Messages(s *State) []*Message { return all[Message](s.txn(), tableMessages, nil) }
