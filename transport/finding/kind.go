package finding

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
)

// Kind names one thing that zero checks. Alerts and hooks match on the name, so it never changes.
type Kind string

// Cluster is the subject of a finding about no single thing.
const Cluster = "cluster"

// row is what the table says of a kind.
type row struct {
	severity api.Severity
	remedy   string // for a finding that words none of its own
}

// table is complete once the package's variables are initialised, and never changes afterwards.
var table = map[Kind]row{}

func critical(k Kind, remedy string) Kind { return enter(k, row{api.SeverityCritical, remedy}) }
func warning(k Kind, remedy string) Kind  { return enter(k, row{api.SeverityWarning, remedy}) }
func note(k Kind, remedy string) Kind     { return enter(k, row{api.SeverityNote, remedy}) }

func enter(k Kind, r row) Kind {
	if _, taken := table[k]; taken {
		panic("finding: two kinds are named " + k)
	}
	table[k] = r
	return k
}

// Kinds returns all kinds, sorted by name.
func Kinds() []Kind { return slices.Sorted(maps.Keys(table)) }

// New words a finding of an agent. The keeper adds the subject.
func (k Kind) New(format string, args ...any) api.Finding { return k.About("", format, args...) }

// About words a finding about a subject, with the kind's severity, remedy and anchor.
// A kind that the table lacks borrows them from [AgentAlarm].
func (k Kind) About(subject, format string, args ...any) api.Finding {
	listed := k
	if _, known := table[k]; !known {
		listed = AgentAlarm
	}
	return api.Finding{
		Kind: string(k), Severity: table[listed].severity, Subject: subject, Text: fmt.Sprintf(format, args...),
		Remedy: table[listed].remedy, Anchor: "runbook.md#" + string(listed),
	}
}
