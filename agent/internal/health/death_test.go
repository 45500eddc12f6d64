package health

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// exiting is a server that has closed its connections, and whose process is gone at a later time.
type exiting struct {
	crashed
	gone time.Time
}

func (exiting) State(context.Context) (mysql.State, error) {
	return mysql.State{}, mysql.ErrUnreachable
}
func (e exiting) Dead(context.Context, string) bool { return time.Now().After(e.gone) }

type unheard struct{ Heartbeats }

func (unheard) Hurry() {}

func TestDeathExplainsAnErrorJustBeforeIt(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		quiet := hclog.NewNullLogger()
		store, err := rolestate.Open(t.TempDir(), own, "", quiet)
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		for exit, want := range map[time.Duration]bool{deathNotice / 2: true, time.Hour: false} {
			s := New(Config{Database: exiting{gone: time.Now().Add(exit)}, Heartbeats: unheard{},
				Memory: store, Alarms: NewAlarms(own, quiet), Now: time.Now, Log: quiet, Timeout: time.Second})
			if got := s.Ending(t.Context(), io.ErrUnexpectedEOF); got != want {
				t.Errorf("the process exits after %v: Ending is %t", exit, got)
			}
		}
	})
}
