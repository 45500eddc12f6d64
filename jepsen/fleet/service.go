package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// requestInterval lies between two looks for an agent's request.
const requestInterval = 50 * time.Millisecond

// requestFile is the file through which an agent asks for the start or the stop of its server.
func (f *Fleet) requestFile(m *Maria, verb string) string {
	return filepath.Join(f.dir, m.Name()+"."+verb)
}

// serviceFlags stand for setup's `systemctl start` and `systemctl stop`.
func (f *Fleet) serviceFlags(m *Maria) []string {
	return []string{
		"--clone-start-command", fmt.Sprintf("touch %q", f.requestFile(m, "start")),
		"--clone-stop-command", fmt.Sprintf("touch %q", f.requestFile(m, "stop")),
	}
}

// serveRequests stops and starts an agent's server until the fleet closes. The server thus stays the fleet's child, and ends with it.
func (f *Fleet) serveRequests(a *Agent) {
	ctx, server := f.closing, a.Maria
	for tick := time.Tick(requestInterval); ctx.Err() == nil; <-tick {
		var err error
		switch {
		case os.Remove(f.requestFile(server, "stop")) == nil && server.Running():
			err = server.Stop(ctx)
		case !server.Running() && os.Remove(f.requestFile(server, "start")) == nil:
			err = a.StartServer(ctx)
		}
		if err != nil && ctx.Err() == nil {
			f.addUnexpected(fmt.Errorf("a request of %s: %w", a.Name(), err))
		}
	}
}

// StartServer starts the agent's server, with the options that the agent has written, if any.
func (a *Agent) StartServer(ctx context.Context) error {
	options, err := a.ServerOptions()
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	err = a.Maria.Start(ctx, options...)
	if a.Maria.Flavor() == testkit.FlavorMySQL { // it may need a clone, and then shuts down by itself
		a.Maria.ExpectEnd()
	}
	return err
}
