package clients

import (
	"slices"
	"testing"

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
