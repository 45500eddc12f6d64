package supervise

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/daemon"
)

// ErrNotYet is the answer of a working agent that wants the server's start to wait.
var ErrNotYet = errors.New("the agent delays the start")

// Config says what to run.
type Config struct {
	Volume  Volume
	Secrets Secrets
	Address string // of the server in its host group
	Server  Program
	Scripts string // the directory of the first SQL scripts
	Memory  int64  // bytes for the default size of the buffer pool; 0: the server's default

	Agent    []string                    // the agent's command line
	Alive    func(context.Context) error // asks the agent's /livez
	MayStart func(context.Context) error // asks its /startz; any error but ErrNotYet means that no agent works
	Enrolled func() bool                 // the agent has its identity, or needs none
	Database *mysql.Server               // with the agent's account
	Log      hclog.Logger
}

// supervisor is one run.
type supervisor struct {
	Config
	children *reaper
	record   record                // used only by keepServer, once that runs
	server   atomic.Pointer[child] // the last one started
	watching sync.WaitGroup        // its output and its end
}

// Run keeps the agent and the server running until ctx ends, or until the agent cannot run.
func Run(ctx context.Context, cfg Config) (err error) {
	s := &supervisor{Config: cfg}
	lock, err := s.openVolume()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	s.warnOfOverrides(ctx)
	s.warnOfUnread(ctx, imageOptions)
	children, stopReaper, err := startReaper()
	if err != nil {
		return err
	}
	defer stopReaper()
	s.children = children
	ctx, stopServer := context.WithCancel(ctx)
	defer stopServer()
	orders, stopOrders, err := s.listen(ctx)
	if err != nil {
		return err
	}
	defer stopOrders()

	agentLife, stopAgent := context.WithCancel(context.WithoutCancel(ctx))
	var agentErr error
	var agent sync.WaitGroup
	agent.Go(func() {
		agentErr = s.keepAgent(agentLife)
		stopServer()
	})
	err = s.keepServer(ctx, orders)
	s.awaitVerdict(agentLife)
	stopAgent()
	agent.Wait()
	return errors.Join(err, agentErr)
}

// refuse returns an error that needs an operator.
func refuse(format string, args ...any) error {
	return fmt.Errorf("%w: %w", daemon.ErrNoRestart, fmt.Errorf(format, args...))
}
