package health

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const answersFile = "testdata/answers.txt"

var update = flag.Bool("update", false, "rewrite "+answersFile)

// scene is a host group, and the server that findings are about.
type scene struct {
	Policies
	reporter *Reporter
	store    *envtest.Store
	group    *fsm.HostGroup
	subject  string
	beside   []api.Finding
	absences []fsm.Absence
}

func (*scene) Of(*fsm.State, *fsm.HostGroup) (api.BackupPolicy, bool) {
	return api.BackupPolicy{}, true
}

func newScene(t *testing.T) *scene {
	env, store := envtest.New(t)
	now := time.Now()
	env.Now = func() time.Time { return now }
	s := &scene{store: store, group: store.State().Group("orders"), subject: envtest.Servers[2]}
	s.reporter = New(Needs{Env: env, Presence: fleet.New(env, fleet.Timing{}, nil).Presence, Policies: s, Timeline: new(incident.Timeline)})
	s.group.Settings.Edition = announcesEdition
	return s
}

// sceneSteps are what the name of a scene consists of.
var sceneSteps = map[string]func(*scene){
	"replica":     func(*scene) {},
	"primary":     func(s *scene) { s.subject = envtest.Servers[0] },
	"semi-sync":   func(s *scene) { s.group.Recorded = []fsm.Recorded{{Address: s.subject, State: fsm.ReplicaMember}} },
	"observer":    func(s *scene) { s.group.Settings.Observers = []string{s.subject} },
	"maintenance": func(s *scene) { s.group.HandsOff = []fsm.HandsOff{{Address: s.subject}} },
	"same-zone":   func(s *scene) { s.group.Settings.CrossZoneAck = true },
	"abandoned":   func(s *scene) { s.group.History.Abandoned = []string{s.subject} },
	"moving-in":   func(s *scene) { s.group.Site.Role = fsm.SiteStandby },
	"standby":     func(s *scene) { s.group.Site.Role, s.group.Site.Peer.Side = fsm.SiteStandby, 1 },
	"frozen":      func(s *scene) { s.group.Site.Role, s.group.Site.Peer.Side = fsm.SiteFrozen, 1 },
	"copying": func(s *scene) {
		s.group.Rewind = fsm.Rewind{ID: "r1", State: fsm.RewindRestoring, Target: fsm.RewindTarget{Copy: "clone"}}
	},
	"copied": func(s *scene) {
		s.group.Rewind = fsm.Rewind{ID: "r1", State: fsm.RewindFinishing, Target: fsm.RewindTarget{Copy: "clone"}}
		s.beside = []api.Finding{noteUntil(finding.HistoryAbandoned.About(s.subject, "old data"), false)}
	},
	"stalled": func(s *scene) { s.beside[0].Severity = api.SeverityWarning },
	"agent":   func(s *scene) { s.store.Must(&fsm.RegisterAgent{Address: s.subject, ID: "db", Incarnation: "i"}) },
	"adopted": func(s *scene) {
		ca := fmt.Sprintf("%x", sha256.Sum256([]byte("ca")))
		s.store.Must(&fsm.RaiseFeatureLevel{Level: 20})
		s.store.Must(&fsm.BeginTrust{Fleet: "f", Mode: fsm.TrustClosed, Authorities: [][]byte{[]byte("ca")}})
		s.store.Must(&fsm.PutSecret{Secret: fsm.Secret{Name: "orders" + api.AdoptionSecretSuffix, Authority: ca, Sealed: []byte("x")}})
	},
	"server-stop": away(incident.ServerStop),
	"agent-stop":  away(incident.AgentStop),
	"keeper-stop": away(incident.KeeperStop),
	"proxy-stop":  away(incident.ProxyStop),
	"join":        away(incident.Join),
	"clone":       away(incident.Clone),
	"reload":      away(incident.Reload),
	"switchover":  away(incident.Switchover),
	"election":    away(incident.Election),
	"just-over":   func(s *scene) { s.absences[0].Back = s.absences[0].Since },
	"long-over":   func(s *scene) { s.absences[0].Back = s.absences[0].Since - int64(time.Minute) },
}

func away(w incident.Work) func(*scene) {
	return func(s *scene) {
		now := s.reporter.Env.Now().UnixNano()
		s.absences = []fsm.Absence{{Work: uint16(w), Subject: s.subject, Since: now, Deadline: now + int64(time.Hour)}}
	}
}

// answer says what becomes of a critical finding of a kind.
func (s *scene) answer(kind finding.Kind) string {
	found := kind.About(s.subject, "text")
	found.Severity = api.SeverityCritical
	out := &report{group: s.group.Name, absences: s.absences}
	out.add(found)
	out.add(s.beside...)
	for _, f := range s.reporter.conclude(s.store.State(), out) {
		if f.Kind == found.Kind && f.Subject == found.Subject {
			return string(f.Severity) + when(f.StopsWrites, ", stops writes")
		}
	}
	return "hidden"
}

// answers lists the kinds that fare otherwise than a newer agent's kind.
func (s *scene) answers() string {
	usual, others := s.answer("unknown"), map[string][]string{}
	for _, kind := range finding.Kinds() {
		if got := s.answer(kind); got != usual {
			others[got] = append(others[got], string(kind))
		}
	}
	text := usual + "\n"
	for _, got := range slices.Sorted(maps.Keys(others)) {
		text += fmt.Sprintf("\t%s: %s\n", got, strings.Join(others[got], " "))
	}
	return text
}

// Hooks and alerts match on severities, so a change of one in this file is a change of released behaviour.
func TestEveryKindInEveryScene(t *testing.T) {
	var got strings.Builder
	for _, name := range []string{
		"primary", "replica", "observer", "semi-sync observer", "maintenance", "semi-sync maintenance", "observer maintenance", "same-zone", "abandoned",
		"standby primary", "standby observer", "frozen primary", "moving-in", "standby copying", "standby copying maintenance",
		"standby copied abandoned", "standby copied abandoned stalled", "standby copied maintenance stalled",
		"primary adopted", "primary agent adopted", "replica adopted", "semi-sync adopted",
		"server-stop", "server-stop just-over", "server-stop long-over", "agent-stop", "agent-stop just-over", "keeper-stop", "proxy-stop",
		"join", "clone", "clone long-over", "reload", "switchover", "switchover just-over", "election",
	} {
		s := newScene(t)
		for step := range strings.FieldsSeq(name) {
			sceneSteps[step](s)
		}
		fmt.Fprintf(&got, "%s: %s", name, s.answers())
	}
	if *update {
		if err := os.WriteFile(answersFile, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(answersFile); err != nil || got.String() != string(want) {
		t.Errorf("the answers differ from %s (%v): run this test with -update, and review the difference", answersFile, err)
	}
}
