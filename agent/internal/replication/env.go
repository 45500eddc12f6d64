package replication

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Server is the agent's knowledge of its server. health.Server implements it.
type Server interface {
	Status() health.Status
	State() mysql.State
	Probe(ctx context.Context) (mysql.State, error)
	Ending(ctx context.Context, err error) bool
	Recheck()
	// These record what this package has done to the server.
	Acted(change func(*mysql.State)) mysql.State
	StoppedWaiting()
	Rejoining()
}

// Keepers is the agent's contact with the keepers.
type Keepers interface {
	Grants() []api.Grant
	Interval() time.Duration
	Silence() time.Duration
	Hurry()
}

// Alarms shows problems to an operator.
type Alarms interface {
	SetAlarm(text string)
	SetUnfit(text string)
	SetWarning(kind finding.Kind, text string)
}

// Memory is the agent's durable state. Write needs the role lock. This package changes neither the role nor the reign.
type Memory interface {
	Get() rolestate.Memory
	Write(rolestate.Memory) error
}

// Env is what every part of this package needs.
type Env struct {
	Address string // of the server
	Server  Server
	Keepers Keepers
	Alarms  Alarms
	Log     hclog.Logger
	Now     func() time.Time // measures the pauses between attempts
}
