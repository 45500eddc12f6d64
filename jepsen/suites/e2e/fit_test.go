package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

// TestFitForClients: a replica that follows, and is another server for clients, takes nobody's place unasked. What the scheduler ran goes on
// on the new primary.
func TestFitForClients(t *testing.T) {
	fleet.Variant(t, "TestFleet")
	t.Parallel()
	ctx := limit(t, 2*time.Minute)
	s := newScene(t, ctx, stage.Config{Proxies: 1, Servers: 2})
	s.play(t, ctx, []act{
		{"the replica differs", s.replicaDiffers},
		{"events go on", s.eventsGoOn},
	})
}

// replicaDiffers: an account that only the primary has, another sql_mode and another time zone are named by status and by the refusal of
// a switch.
func (s *scene) replicaDiffers(t *testing.T, ctx context.Context) {
	replica := s.Servers[1]
	if err := s.Servers[0].Exec(ctx, "SET STATEMENT sql_log_bin=0 FOR CREATE USER web@'%' IDENTIFIED BY '"+s.Password()+"'"); err != nil {
		t.Fatal(err)
	}
	if err := replica.Exec(ctx, "SET GLOBAL sql_mode='NO_ENGINE_SUBSTITUTION'", "SET GLOBAL time_zone='+02:00'"); err != nil {
		t.Fatal(err)
	}
	s.pushed(t, ctx, s.Config+fmt.Sprintf("  - name: web\n    password: ${file:%s}\n    host_group: %s\n", filepath.Join(s.Fleet.Dir(), "password"), stage.Group))
	eventually(t, ctx, settled, "status names the differences", func(ctx context.Context) error {
		result, err := s.Fleet.Zeroctl(ctx, "status")
		if err == nil && !strings.Contains(result.Stdout, s.named(replica.Addr())+" of host group "+stage.Group+" is not fit for clients, so no switchover goes to it: it differs from the primary in login of web, sql_mode, time zone") {
			err = fmt.Errorf("exit %d:\n%s", result.Code, result.Stdout)
		}
		return err
	})
	refusal(t, ctx, s.Fleet, exitRefused, int(api.PreflightFailed), startArgs(1, "--dry-run")...)
	refusal(t, ctx, s.Fleet, exitFailed, int(api.PreflightFailed), startArgs(1)...)

	if err := replica.Exec(ctx, "SET GLOBAL sql_mode=DEFAULT", "SET GLOBAL time_zone=DEFAULT"); err != nil {
		t.Fatal(err)
	}
	s.pushed(t, ctx, s.Config)
	s.healthy(t, ctx)
}

// pushed publishes a configuration.
func (s *scene) pushed(t *testing.T, ctx context.Context, content string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "pushed.yaml")
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.Zeroctl(ctx, nil, "config", "push", file); err != nil {
		t.Fatal(err)
	}
}

// eventsGoOn: there and back, the event runs on the primary, and is disabled on the replica.
func (s *scene) eventsGoOn(t *testing.T, ctx context.Context) {
	s.notes(t, ctx)
	if err := s.Servers[0].Exec(ctx, "CREATE EVENT "+stage.Database+".tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO "+stage.Database+".notes (note) VALUES (@@server_id)"); err != nil {
		t.Fatal(err)
	}
	for _, to := range []int{1, 0} {
		s.switchTo(t, ctx, to)
		eventually(t, ctx, settled, "the event runs on the new primary alone", func(ctx context.Context) error {
			ran, err := s.Servers[to].Value(ctx, "SELECT COUNT(*) FROM "+stage.Database+".notes WHERE note = @@server_id")
			if err != nil {
				return err
			}
			status, err := s.Servers[1-to].Value(ctx, "SELECT status FROM information_schema.events WHERE event_name = 'tick'")
			if err == nil && (ran == "0" || status != "SLAVESIDE_DISABLED") {
				err = fmt.Errorf("it ran %s times, on the old primary it is %s", ran, status)
			}
			return err
		})
		if err := s.Servers[to].Exec(ctx, "DELETE FROM "+stage.Database+".notes"); err != nil {
			t.Fatal(err)
		}
	}
	s.healthy(t, ctx)
}
