package clients

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const own, other = "127.0.0.1:3301", "127.0.0.1:3303"

// hosted is a scripted database, and the alarm about it.
type hosted struct {
	view  api.ClientView
	err   error      // of both calls
	asked [][]string // names that WakeEvents was given
	alarm string
}

func (h *hosted) Address() string { return own }

func (h *hosted) ClientView(context.Context) (api.ClientView, error) { return h.view, h.err }

func (h *hosted) WakeEvents(_ context.Context, _ mysql.Permit, names []string) ([]string, error) {
	h.asked = append(h.asked, names)
	return names, h.err
}

func (h *hosted) SetWarning(_ finding.Kind, text string) { h.alarm = text }

func watcher(db *hosted) *Watcher {
	return New(Config{Database: db, Alarms: db, Log: hclog.NewNullLogger(), Timeout: time.Minute})
}

// TestWakesEvents: the agent of the primary enables what its grant names, and says so when it cannot. That of a replica does not.
func TestWakesEvents(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		db := new(hosted)
		w := watcher(db)
		told := func(address string, events ...string) time.Duration {
			w.Granted([]api.Grant{{Open: true, Primary: api.Datasource{Address: address}, Events: events}})
			return w.wakeEvents(t.Context())
		}
		told(other, "shop.tick")
		told(own)
		if len(db.asked) != 0 {
			t.Fatalf("it was to enable nothing, and was asked for %v", db.asked)
		}
		if pause := told(own, "shop.tick"); pause != viewEvery || len(db.asked) != 1 || !slices.Equal(db.asked[0], []string{"shop.tick"}) || db.alarm != "" {
			t.Errorf("asked for %v, again in %v, alarm %q", db.asked, pause, db.alarm)
		}
		db.err = fmt.Errorf("wrapped: %w", mysql.ErrFencedMeanwhile)
		if pause := told(own, "shop.tick"); pause != eventsAgain || db.alarm != "" {
			t.Errorf("while it is being promoted it tries again in %v, alarm %q", pause, db.alarm)
		}
		db.err = fmt.Errorf("%w: shop.tick", mysql.ErrEventsAsleep)
		told(own, "shop.tick")
		if !strings.Contains(db.alarm, "shop.tick") {
			t.Errorf("the alarm is %q", db.alarm)
		}
		told(own)
		if db.alarm == "" {
			t.Error("the alarm has ended with the keepers' memory of the old primary")
		}
		told(other)
		if db.alarm != "" {
			t.Errorf("on a replica the alarm is %q", db.alarm)
		}
		told(own, "shop.tick")
		db.err = nil
		told(own)
		if db.alarm != "" {
			t.Errorf("when none is left the alarm is %q", db.alarm)
		}
	})
}

// A failover of a dead server needs the view that its clients had.
func TestViewOutlivesTheServer(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		db := &hosted{view: api.ClientView{Settings: map[string]string{"sql_mode": "ANSI"}}}
		w := watcher(db)
		if w.View() != nil {
			t.Error("there is a view before it was read")
		}
		if _, err := w.ReadView(t.Context()); err != nil {
			t.Fatal(err)
		}
		db.view, db.err = api.ClientView{}, mysql.ErrUnreachable
		if _, err := w.ReadView(t.Context()); err == nil {
			t.Error("a dead server has answered")
		}
		if view := w.View(); view == nil || view.Settings["sql_mode"] != "ANSI" {
			t.Errorf("the view is %+v", view)
		}
	})
}
