package clients

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

func TestPrimaryEventsOutliveTheAgentUntilTheyAreEnabled(t *testing.T) {
	db := &hosted{view: api.ClientView{Asleep: []string{"shop.off", "shop.tick"}}}
	cfg := Config{Database: db, Dir: t.TempDir()}
	// check lets one agent hear an answer, and looks at the next one's report.
	check := func(when, primary string, told []string, want ...string) {
		t.Helper()
		w := New(cfg)
		w.Granted([]api.Grant{{Primary: api.Datasource{Address: primary}, PrimaryEvents: told}})
		if _, err := w.ReadView(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.storePrimaryEvents()
		view, err := New(cfg).ReadView(t.Context())
		if err != nil || !slices.Equal(view.PrimaryEvents, want) {
			t.Errorf("%s it reports %v, want %v: %v", when, view.PrimaryEvents, want, err)
		}
	}
	check("once told", other, []string{"shop.tick"}, "shop.tick")
	check("when the leader does not know", other, nil, "shop.tick")
	check("when none runs", other, []string{})
	check("before an event has replicated", other, []string{"shop.new", "shop.tick"}, "shop.new", "shop.tick")
	check("after its promotion", own, nil, "shop.tick")
	db.view = api.ClientView{Events: []string{"shop.tick"}, Asleep: []string{"shop.off"}}
	check("once the event is enabled", own, nil)
}

func TestStoppedEventsStayStopped(t *testing.T) {
	db := &hosted{view: api.ClientView{
		Asleep: []string{"shop.sweep", "shop.tick"}, EventMarks: api.EventMarks{Altered: map[string]int64{"shop.sweep": 200, "shop.tick": 100}},
	}}
	w := watcher(db)
	var inherited []bool
	w.cfg.Dir, w.cfg.Hurry = t.TempDir(), func() {}
	w.cfg.InheritScheduler = func(_ context.Context, _ mysql.Permit, stopped bool) error {
		if len(db.asked) > 0 {
			t.Error("events were enabled before the scheduler was set")
		}
		inherited = append(inherited, stopped)
		return nil
	}
	seen := api.EventMarks{Altered: map[string]int64{"shop.sweep": 100, "shop.tick": 100}, SchedulerStopped: true}
	w.Granted([]api.Grant{{Primary: api.Datasource{Address: other}, PrimaryEvents: db.view.Asleep, EventMarks: seen}})
	w.storePrimaryEvents()
	if view, err := New(w.cfg).ReadView(t.Context()); err != nil || !view.PrimaryMarks.Equal(seen) {
		t.Errorf("the agent's next process reports %+v: %v", view, err)
	}

	w.Granted([]api.Grant{{Open: true, Primary: api.Datasource{Address: own}, Events: db.view.Asleep, EventMarks: seen}})
	w.wakeEvents(t.Context())
	w.Granted([]api.Grant{{Open: true, Primary: api.Datasource{Address: own}}})
	w.wakeEvents(t.Context())
	if slices.Contains(slices.Concat(db.asked...), "shop.sweep") || !slices.Contains(db.asked[0], "shop.tick") || !strings.Contains(db.alarm, "shop.sweep") {
		t.Errorf("it has enabled %v, with the alarm %q", db.asked, db.alarm)
	}
	if !slices.Equal(inherited, []bool{true}) {
		t.Errorf("the scheduler was set to stopped: %v", inherited)
	}
	db.view.Asleep = nil // a person has decided
	w.wakeEvents(t.Context())
	if db.alarm != "" {
		t.Errorf("the alarm stays: %q", db.alarm)
	}
}

func TestChangedEventsAreReportedAtOnce(t *testing.T) {
	db, hurried := &hosted{view: api.ClientView{Events: []string{"shop.purge", "shop.tick"}}}, 0
	w := New(Config{Database: db, Dir: t.TempDir(), Hurry: func() { hurried++ }})
	read := func(when string, want int) {
		t.Helper()
		if _, err := w.ReadView(t.Context()); err != nil || hurried != want {
			t.Errorf("%s, %d heartbeats were requested, want %d: %v", when, hurried, want, err)
		}
	}
	read("at the start", 0)
	read("without a change", 0)
	db.view.Events = []string{"shop.tick"}
	read("after ALTER EVENT DISABLE", 1)
	read("afterwards", 1)
}
