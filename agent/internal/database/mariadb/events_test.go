package mariadb

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/fit"
)

// TestWakeEvents: what ran on the old primary runs on the new one, as the same account and with the same character set, and no more on the
// old one. What was disabled stays so.
func TestWakeEvents(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	const look = "SELECT CONCAT_WS(' ', definer, sql_mode, character_set_client, collation_connection, on_completion) FROM mysql.event WHERE name='tick'"
	a.exec(t, `SET SESSION sql_mode='ANSI_QUOTES', character_set_client=latin1, collation_connection=latin1_general_ci;
CREATE EVENT app.tick ON SCHEDULE EVERY 1 HOUR ON COMPLETION PRESERVE DO INSERT INTO app.t(v) VALUES (1);
CREATE EVENT app.off ON SCHEDULE EVERY 1 HOUR DISABLE DO INSERT INTO app.t(v) VALUES (2)`)
	caughtUp(t, a, b)
	before, names := a.value(t, look), []string{"app.tick", "app.gone"}

	s := b.server(t, func(c *core.Config) { c.ManageEvents = true })
	view := must[api.ClientView](t)(s.ClientView(t.Context()))
	if !slices.Equal(view.Asleep, []string{"app.off", "app.tick"}) || len(view.Events) != 0 || !strings.Contains(view.NoEvents, "GRANT EVENT") {
		t.Errorf("the replica: %+v", view)
	}
	if _, err := s.WakeEvents(t.Context(), free{}, names); !errors.Is(err, core.ErrEventsAsleep) || !strings.Contains(err.Error(), "app.tick: its agent's account lacks a privilege") {
		t.Errorf("without the privilege, and with the scheduler off: %v", err)
	}
	b.exec(t, "SET SESSION sql_log_bin=0; GRANT SUPER, EVENT, SET USER ON *.* TO '"+agentUser+"'@localhost")
	t.Cleanup(func() {
		b.exec(t, "SET SESSION sql_log_bin=0; REVOKE SUPER, EVENT, SET USER ON *.* FROM '"+agentUser+"'@localhost")
	})
	s = b.server(t, func(c *core.Config) { c.ManageEvents = true })
	if woken, err := s.WakeEvents(t.Context(), free{}, names); !errors.Is(err, core.ErrFencedMeanwhile) || len(woken) != 0 {
		t.Errorf("on a replica: %v, %v", woken, err)
	}
	must[core.FenceResult](t)(a.server(t).Fence(t.Context(), patientFence))
	promote(t, s)
	if woken, err := s.WakeEvents(t.Context(), denied{}, names); !errors.Is(err, core.ErrFencedMeanwhile) || len(woken) != 0 {
		t.Errorf("without a lease: %v, %v", woken, err)
	}
	must[core.Following](t)(a.server(t).Follow(t.Context(), b.source()))
	for _, want := range [][]string{{"app.tick"}, nil} { // done already is done
		if woken, err := s.WakeEvents(t.Context(), free{}, names); err != nil || !slices.Equal(woken, want) {
			t.Errorf("woken are %v, %v, want %v", woken, err, want)
		}
	}
	if after := b.value(t, look); after != before {
		t.Errorf("it was %s, and is %s", before, after)
	}
	caughtUp(t, b, a)
	const status = "SELECT GROUP_CONCAT(CONCAT(name, ' ', status) ORDER BY name) FROM mysql.event"
	if got := b.value(t, status); got != "off SLAVESIDE_DISABLED,tick ENABLED" {
		t.Errorf("the new primary: %s", got)
	}
	if got := a.value(t, status); got != "off DISABLED,tick SLAVESIDE_DISABLED" {
		t.Errorf("the old primary: %s", got)
	}
}

// denied is a lease that does not hold.
type denied struct{}

func (denied) Await(context.Context) error { return nil }
func (denied) Holds() error                { return errors.New("no lease") }

// TestClientView reads a real server, and one that was set otherwise.
func TestClientView(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	b.exec(t, "STOP SLAVE; SET GLOBAL replicate_ignore_db='scratch', time_zone='+05:30', sql_mode=''; START SLAVE")
	t.Cleanup(func() {
		b.exec(t, "STOP SLAVE; SET GLOBAL replicate_ignore_db='', time_zone=DEFAULT, sql_mode=DEFAULT")
	})
	primary := must[api.ClientView](t)(a.server(t).ClientView(t.Context()))
	replica := must[api.ClientView](t)(b.server(t).ClientView(t.Context()))
	if got := fitNames(&primary, &replica); got != "replicate_ignore_db, sql_mode, time zone" {
		t.Errorf("they differ in %q: %+v, %+v", got, primary, replica)
	}
	if zone := replica.Settings["time zone"]; !strings.Contains(zone, "05:30") {
		t.Errorf("its clock is %q", zone)
	}
	if got := fitNames(&primary, &primary); got != "" {
		t.Errorf("a server differs from itself in %s", got)
	}
}

func TestClientViewListsPreparedXA(t *testing.T) {
	t.Parallel()
	a, _, _ := servers(t)
	s := a.server(t)
	conn := a.login(t, "app")
	for _, text := range []string{"XA START 'x'", "INSERT INTO t(v) VALUES (1)", "XA END 'x'"} {
		run(t, conn, text)
	}
	for i, text := range []string{"XA PREPARE 'x'", "XA ROLLBACK 'x'"} {
		run(t, conn, text)
		if xa := must[api.ClientView](t)(s.ClientView(t.Context())).XA; xa == nil || len(xa.All) != 1-i {
			t.Errorf("after %s: %+v", text, xa)
		}
	}
}

func fitNames(primary, candidate *api.ClientView) string {
	var names []string
	for _, d := range fit.Compare(primary, candidate) {
		names = append(names, d.Name)
	}
	return strings.Join(names, ", ")
}
