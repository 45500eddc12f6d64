package health

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
)

// TopicErrants is the topic of the warning about errant transactions. That warning bars a promotion.
const TopicErrants = "errant"

// This package's topics.
const (
	topicKill        = "kill"
	topicStart       = "start"
	topicBypass      = "bypass"
	topicHung        = "hung"
	topicLogin       = "login"
	topicReceived    = "received"
	topicBlocked     = "blocked"     // the server may block hosts
	topicStandstill  = "standstill"  // commits wait for something else than an acknowledgement
	topicUnsupported = "unsupported" // lasts until another server answers, so it also covers a hang
)

// Alarms holds the problems that need an operator: one alarm about the server's role, and one warning for each topic.
type Alarms struct {
	address string
	log     hclog.Logger

	mu       sync.Mutex
	alarm    string
	unfit    string // the alarm, if it bars a promotion
	warnings map[string]string
}

// NewAlarms returns the alarms of the server at address. It logs each new one.
func NewAlarms(address string, log hclog.Logger) *Alarms {
	return &Alarms{address: address, log: log, warnings: map[string]string{}}
}

// SetAlarm sets the alarm about the server's role. An empty text clears the alarm.
func (a *Alarms) SetAlarm(text string) { a.replace(text, "") }

// SetUnfit is SetAlarm for an alarm that bars this server from any promotion.
func (a *Alarms) SetUnfit(text string) { a.replace(text, text) }

// replace sets both texts at once, so that no heartbeat calls an unfit server fit between them.
func (a *Alarms) replace(text, unfit string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unfit = unfit
	if text == a.alarm {
		return
	}
	if a.alarm = text; text != "" {
		a.log.Error("this server needs a person", "datasource", a.address, "alarm", text)
	} else {
		a.log.Info("alarm is over", "datasource", a.address)
	}
}

// SetWarning sets a topic's warning, independent of the alarm. An empty text clears the warning.
func (a *Alarms) SetWarning(topic, text string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.warnings[topic] == text {
		return
	}
	if text == "" {
		delete(a.warnings, topic)
		return
	}
	a.warnings[topic] = text
	a.log.Error("this server needs a person", "datasource", a.address, "alarm", text)
}

func (a *Alarms) warning(topic string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.warnings[topic]
}

// joined returns the alarm and all warnings as one text. The caller holds mu.
func (a *Alarms) joined() string {
	var all []string
	if a.alarm != "" {
		all = append(all, a.alarm)
	}
	for _, topic := range slices.Sorted(maps.Keys(a.warnings)) {
		all = append(all, a.warnings[topic])
	}
	return strings.Join(all, "; ")
}
