package notify

import (
	"path/filepath"
	"reflect"
	"slices"
	"sync"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/finding"
)

const memoryFile = "notify.json"

// The incident of a keeper without a leader.
var outageKey = string(finding.NoLeader)

const outageTitle = "no leader among the keepers"

// outage is a time without a leader.
type outage struct {
	Since int64    `json:"since"` // 0: there is none
	Told  []string `json:"told,omitempty"`
}

func (o outage) id() string { return incidentID(outageKey, o.Since) }

// joined adds the receivers that a keeper has told. If two have told of an outage each, each keeps its own.
func (o outage) joined(other outage) outage {
	if len(other.Told) == 0 || len(o.Told) > 0 && o.Since != other.Since {
		return o
	}
	told := slices.Concat(o.Told, other.Told)
	slices.Sort(told)
	return outage{other.Since, slices.Compact(told)}
}

// knownFleet is the part of the state that a message without a leader needs.
type knownFleet struct {
	Targets []target                `json:"targets,omitempty"`
	Secrets map[string]*fsm.Secret  `json:"secrets,omitempty"` // by name, sealed
	Groups  map[string][]knownGroup `json:"groups,omitempty"`  // by cluster
	Keepers map[string]string       `json:"keepers,omitempty"` // names by id
	AtSite  string                  `json:"atSite,omitempty"`  // see atSite
}

type knownGroup struct {
	Name     string `json:"name"`
	Failsafe bool   `json:"failsafe"`
	Standby  bool   `json:"standby,omitempty"`
}

// known copies from the state. Its result is zero if no receiver takes messages.
func (m *Messenger) known(state *fsm.State) knownFleet {
	targets := slices.DeleteFunc(m.targets(state), func(to target) bool { return !to.takes(urgent) })
	if len(targets) == 0 || fsm.Suspended(state) {
		return knownFleet{}
	}
	k := knownFleet{targets, map[string]*fsm.Secret{}, map[string][]knownGroup{}, map[string]string{}, atSite(state)}
	for _, to := range targets {
		k.Secrets[to.Secret] = fsm.SecretNamed(state, to.Secret)
	}
	for _, g := range state.Groups() {
		k.Groups[g.Cluster] = append(k.Groups[g.Cluster], knownGroup{g.Name, g.Settings.Failsafe, !g.Site.Writes()})
	}
	for _, member := range m.Env.Members() {
		k.Keepers[member.ID] = member.Name
	}
	return k
}

// recalled is the content of memoryFile. Its slices and maps are replaced, never changed.
type recalled struct {
	Fleet   knownFleet `json:"fleet"`
	Outage  outage     `json:"outage"`
	Missing []string   `json:"missing,omitempty"` // the keepers that did not answer last
}

// memory is what this keeper knows without a leader.
type memory struct {
	mu      sync.Mutex
	current recalled
	saved   recalled // only Run's goroutine uses it
}

func (m *memory) get() recalled {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current
}

func (m *memory) change(edit func(*recalled)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	edit(&m.current)
}

func (m *memory) load(dir string) error {
	if dir == "" {
		return nil
	}
	var read recalled
	if _, err := durable.ReadJSON(filepath.Join(dir, memoryFile), &read); err != nil {
		return err
	}
	m.saved = read
	m.change(func(r *recalled) { *r = read })
	return nil
}

// save writes the file if anything has changed.
func (m *memory) save(dir string) error {
	now := m.get()
	if dir == "" || reflect.DeepEqual(now, m.saved) {
		return nil
	}
	if err := durable.WriteJSON(filepath.Join(dir, memoryFile), now); err != nil {
		return err
	}
	m.saved = now
	return nil
}
