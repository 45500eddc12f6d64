package work

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Item is one piece of long work.
type Item struct {
	Kind    string    `json:"kind"`
	ID      string    `json:"id,omitempty"`
	Group   string    `json:"hostGroup,omitempty"`
	Server  string    `json:"address,omitempty"`
	By      string    `json:"by,omitempty"`
	Started time.Time `json:"started,omitzero"`
	State   string    `json:"state" doc:"running, done, failed, cancelled or lost"`
	Outcome string    `json:"outcome,omitempty"`

	Step     string   `json:"step,omitempty"`
	Progress string   `json:"progress,omitempty" doc:"the step's progress, in numbers"`
	Waits    []string `json:"waits,omitempty"`
	Cancel   string   `json:"cancel,omitempty" doc:"the command that cancels it"`
	NoCancel string   `json:"noCancel,omitempty" doc:"why there is no such command"`

	Output string `json:"output,omitempty" doc:"the file with the output of a command on this host"`
}

// Running reports whether the work has not ended yet.
func (i Item) Running() bool { return i.State == api.TaskRunning }

// Title names the work.
func (i Item) Title() string {
	return joined(" of ", i.Kind, joined(" in ", i.Server, i.Group))
}

// Line shows running work in one line.
func (i Item) Line() string {
	return joined("; waiting: ", joined(gap, i.Step, i.Progress), strings.Join(i.Waits, "; "))
}

// Same reports whether both items describe one piece of work.
func (i Item) Same(other Item) bool {
	return i.Kind == other.Kind && i.ID == other.ID && i.Group == other.Group && i.Server == other.Server
}

// ended drops what only running work has.
func (i Item) ended(state, outcome string) Item {
	return Item{Kind: i.Kind, ID: i.ID, Group: i.Group, Server: i.Server, By: i.By, Started: i.Started, State: state, Outcome: outcome}
}

// List describes the keepers' records, the newest first. With a group it leaves out the other groups' work.
func List(records api.WorkListAnswer, group string) []Item {
	list := slices.Concat(each(records.Tasks, OfTask), each(records.Restarts, OfRestart), each(records.Switches, ofSwitch),
		each(records.Rewinds, OfRewind), each(records.Verifications, OfVerification))
	for _, name := range slices.Sorted(maps.Keys(records.Sites)) {
		list = append(list, ofMove(name, records.Sites[name]))
	}
	if r := records.Passwords; r != nil && r.Generation > 0 {
		list = append(list, OfPasswords(*r))
	}
	if r := records.Keys; r != nil && OfKeys(*r).Running() { // a finished one leaves no record
		list = append(list, OfKeys(*r))
	}
	slices.SortStableFunc(list, func(a, b Item) int { return b.Started.Compare(a.Started) })
	return slices.DeleteFunc(list, func(i Item) bool { return i.State == "" || group != "" && i.Group != "" && i.Group != group })
}

// Running returns the items that have not ended.
func Running(list []Item) []Item {
	return slices.DeleteFunc(slices.Clone(list), func(i Item) bool { return !i.Running() })
}

func each[R any](records []R, describe func(R) Item) (list []Item) {
	for _, r := range records {
		list = append(list, describe(r))
	}
	return list
}

const gap = "  "

func joined(between string, parts ...string) string { return strings.Join(filled(parts...), between) }

func filled(texts ...string) []string {
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}
