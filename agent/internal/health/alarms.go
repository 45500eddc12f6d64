package health

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Alarms holds the agent's findings: one about the server's role, and one of each other kind. Every heartbeat carries them.
type Alarms struct {
	address string
	log     hclog.Logger

	mu     sync.Mutex
	role   api.Finding // without a text: none
	unfit  string      // the text of role, if that bars a promotion
	raised map[finding.Kind]api.Finding
}

// NewAlarms returns the alarms of the server at address. It logs each new one.
func NewAlarms(address string, log hclog.Logger) *Alarms {
	return &Alarms{address: address, log: log, raised: map[finding.Kind]api.Finding{}}
}

// SetAlarm sets the alarm about the server's role. An empty text clears the alarm.
func (a *Alarms) SetAlarm(text string) { a.replace(finding.RoleWrong.New("%s", text), "") }

// SetBroken is SetAlarm for a replica that does not receive or apply.
func (a *Alarms) SetBroken(text string) { a.replace(finding.ReplicationBroken.New("%s", text), "") }

// SetFailure is SetAlarm for a finding with its own remedy.
func (a *Alarms) SetFailure(f api.Finding) { a.replace(f, "") }

// SetUnfit is SetAlarm for an alarm that bars this server from any promotion.
func (a *Alarms) SetUnfit(text string) { a.replace(finding.ReplicaUnfit.New("%s", text), text) }

// replace sets both at once, so that no heartbeat calls an unfit server fit between them.
func (a *Alarms) replace(role api.Finding, unfit string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	was := a.role.Text
	a.role, a.unfit = role, unfit
	switch role.Text {
	case was:
	case "":
		a.log.Info("alarm is over", "datasource", a.address)
	default:
		a.announce(role)
	}
}

// Raise reports a finding until Clear. It replaces an earlier finding of the same kind, and logs a new text.
func (a *Alarms) Raise(f api.Finding) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.raised[finding.Kind(f.Kind)].Text != f.Text {
		a.announce(f)
	}
	a.raised[finding.Kind(f.Kind)] = f
}

// Clear ends the finding of a kind, if there is one.
func (a *Alarms) Clear(kind finding.Kind) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.raised, kind)
}

// SetWarning raises a finding with its kind's remedy. An empty text clears the finding.
func (a *Alarms) SetWarning(kind finding.Kind, text string) {
	if text == "" {
		a.Clear(kind)
		return
	}
	a.Raise(kind.New("%s", text))
}

func (a *Alarms) announce(f api.Finding) {
	if f.Severity == api.SeverityNote {
		a.log.Info("an operator should know this", "datasource", a.address, "note", f.Text, "kind", f.Kind)
		return
	}
	a.log.Error("this server needs a person", "datasource", a.address, "alarm", f.Text, "kind", f.Kind)
}

func (a *Alarms) warning(kind finding.Kind) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.raised[kind].Text
}

// findings returns the finding about the role, then the others. The caller holds mu.
func (a *Alarms) findings() (all []api.Finding) {
	if a.role.Text != "" {
		all = append(all, a.role)
	}
	for _, kind := range slices.Sorted(maps.Keys(a.raised)) {
		all = append(all, a.raised[kind])
	}
	return all
}

// joined returns all findings but the notes as one text, which is all that an older keeper reads. The caller holds mu.
func (a *Alarms) joined() string { return strings.Join(finding.Problems(a.findings()), "; ") }
