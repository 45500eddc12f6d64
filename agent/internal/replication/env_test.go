package replication

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

const own = "127.0.0.1:3301"

// scene is a server, its keepers, its memory and its alarms, as a test has set them.
type scene struct {
	Server
	Keepers
	Memory
	now      health.Status
	warnings map[finding.Kind]string
}

func newScene(s mysql.State) *scene {
	return &scene{now: health.Status{State: s}, warnings: map[finding.Kind]string{}}
}

func (s *scene) Status() health.Status                     { return s.now }
func (s *scene) State() mysql.State                        { return s.now.State }
func (s *scene) Get() rolestate.Memory                     { return s.now.Memory }
func (s *scene) Grants() []api.Grant                       { return nil }
func (s *scene) Ending(context.Context, error) bool        { return false }
func (s *scene) Hurry()                                    {}
func (s *scene) SetAlarm(text string)                      { s.warnings[""] = text }
func (s *scene) SetUnfit(text string)                      { s.warnings[""] = text }
func (s *scene) SetWarning(kind finding.Kind, text string) { s.warnings[kind] = text }

func (s *scene) env() Env {
	return Env{Address: own, Server: s, Keepers: s, Alarms: s, Log: hclog.NewNullLogger(), Now: time.Now}
}

// fakeDatabase is a server that has crashed, and whose source has that state.
type fakeDatabase struct {
	FollowDatabase
	RestartDatabase
	source string
}

func (d fakeDatabase) SourceState(context.Context, mysql.Source) (string, error) {
	return d.source, nil
}
func (fakeDatabase) SaveErrant(context.Context, string, string) (string, error) {
	return "errant-0-7-9", nil
}
func (fakeDatabase) SetAtStart(context.Context) (gtid.Set, error) { return gtid.Set{}, nil }
func (fakeDatabase) Crashed(context.Context) (bool, error)        { return true, nil }

func (s *scene) follower(t *testing.T, db fakeDatabase) *Follower {
	return &Follower{Env: s.env(), Database: db, Restarts: &Restarts{Env: s.env(), Database: db, Memory: s, Dir: t.TempDir()}}
}
