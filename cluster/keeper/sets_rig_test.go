package keeper

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

const mysqlKey = "    flavor: mysql\n"

// The UUIDs of db0, db1 and db2.
const (
	uuid0 = "aaaaaaaa-0000-0000-0000-000000000000"
	uuid1 = "bbbbbbbb-0000-0000-0000-000000000000"
	uuid2 = "cccccccc-0000-0000-0000-000000000000"
)

// onSets reports whether a test's world is a MySQL group. Its name says so: it has OnSets, or begins with a row of the manual's hazards.
func onSets(t *testing.T) bool { return mysqlTest.MatchString(t.Name()) }

var (
	mysqlTest       = regexp.MustCompile(`OnSets|^Test[LPH]\d`)
	mariaDBPosition = regexp.MustCompile(`"0-\d+-(\d+)"`)
)

func (a *actor) uuid() string {
	return []string{uuid0, uuid1, uuid2}[slices.Index([]string{db0, db1, db2}, a.hello.Address)]
}

// asMySQL adds what the agent of a MySQL server reports. The lock is held.
func (a *actor) asMySQL(beat *api.AgentHeartbeatRequest) {
	beat.KnowsFlavor, beat.Flavor, beat.ServerUUID, beat.ServerVersion = !a.tooOld, api.FlavorMySQL, a.uuid(), cmp.Or(a.version, "8.4.2")
	beat.GTIDPurged, beat.ClosedLog = a.purged, a.closedLog
}

// inDialect encodes an actor's message. In a MySQL group, MariaDB's position 0-1-N becomes the first N transactions of db0.
func (a *actor) inDialect(message any) []byte {
	if !onSets(a.f.t) {
		return a.encode(message)
	}
	switch m := message.(type) {
	case api.AgentHeartbeatRequest: // MySQL has one set for what is logged and what is applied
		m.Applied = cmp.Or(m.Applied, m.Position)
		if m.Source != "" {
			m.Position = m.Applied
		}
		message = m
	case api.AgentState:
		message = a.mysqlState(m)
	case api.PreflightAnswer:
		m.State = a.mysqlState(m.State)
		message = m
	}
	return mariaDBPosition.ReplaceAll(a.encode(message), []byte(`"`+uuid0+`:1-$1"`))
}

func (a *actor) mysqlState(s api.AgentState) api.AgentState {
	a.mu.Lock()
	defer a.mu.Unlock()
	s.Flavor, s.ServerUUID, s.Version, s.GTIDPurged, s.ClosedLog = api.FlavorMySQL, a.uuid(), cmp.Or(a.version, "8.4.2"), a.purged, a.closedLog
	return s
}

func (a *actor) encode(message any) []byte {
	encoded, err := json.Marshal(message)
	if err != nil {
		a.f.t.Errorf("%s: %v", a.id, err)
	}
	return encoded
}

// has gives an agent's server a set, received and applied.
func (a *actor) has(set string) {
	a.set(func(a *actor) { a.received, a.applied = set, set })
	a.beat()
}

// lacksProblem fails if a problem of the cluster has the text.
func (f *rig) lacksProblem(text string) {
	f.t.Helper()
	var view api.ClusterViewAnswer
	f.must(api.ClusterView, nil, &view)
	if strings.Contains(strings.Join(view.Problems, "\n"), text) {
		f.t.Errorf("a problem says %q: %q", text, view.Problems)
	}
}
