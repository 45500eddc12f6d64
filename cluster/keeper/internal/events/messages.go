package events

import (
	"encoding/json"
	"strings"

	"github.com/zerokeeper/zero/fsm"
)

// messageCause makes a message to receivers an event, in the entry that queues it. Viewers read events, so it has only the
// title and the receivers' names.
func messageCause(c *fsm.RecordIncident) fsm.Cause {
	var m struct {
		Event, Title string
		Urgent       bool
	}
	if json.Unmarshal(c.Content, &m) != nil { // its delivery reports that
		m.Title = c.Incident.Title
	}
	var pairs []string
	if c.Incident.Group != "" {
		pairs = append(pairs, pair("hostGroup", c.Incident.Group))
	}
	pairs = append(pairs, pair("to", strings.Join(c.To, ",")), pair("incident", c.Incident.ID))
	label := "Warning: "
	if m.Event == "over" {
		label = "Over: "
	} else if m.Urgent {
		label = "URGENT: "
	}
	return fsm.Cause{Kind: fsm.EventRoutine, Role: fsm.RoleZero, Proved: true, Request: "Message", Subject: strings.Join(pairs, " "), Detail: label + m.Title}
}
