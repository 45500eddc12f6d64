package firstwrite

import (
	"context"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestOnlyANewPrimaryWrites(t *testing.T) {
	for name, test := range map[string]struct {
		change func(s *mysql.State, leads *bool)
		want   int
	}{
		"new":                     {func(*mysql.State, *bool) {}, 1},
		"not the primary":         {func(_ *mysql.State, leads *bool) { *leads = false }, 0},
		"fenced":                  {func(s *mysql.State, _ *bool) { s.ReadOnly = true }, 0},
		"no replica acknowledges": {func(s *mysql.State, _ *bool) { s.SemiSync.Clients = 0 }, 0},
		"written, and then reset": {func(s *mysql.State, _ *bool) { s.GTIDBinlogPos = "0-1-1" }, 0},
	} {
		simnet.Bubble(t, func(t *testing.T) {
			state, leads, writes := mysql.State{Reachable: true, SemiSync: mysql.SemiSync{SourceEnabled: true, Clients: 1}}, true, 0
			test.change(&state, &leads)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			Writer{
				State: func() (s mysql.State) { s, state.GTIDBinlogPos = state, ""; return s },
				Leads: func() bool { return leads },
				Write: func(context.Context) error { writes++; return nil },
			}.Run(ctx)
			if writes != test.want {
				t.Errorf("%s: %d writes, want %d", name, writes, test.want)
			}
		})
	}
}
