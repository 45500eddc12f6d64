package stage

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// requestFile is the file through which an agent asks for the start or the stop of its server.
func (s *Stage) requestFile(i int, verb string) string {
	return filepath.Join(s.Fleet.Dir(), s.Servers[i].Name()+"."+verb)
}

// cloneArgs returns the clone flags of agent i, or none if clones are off.
func (s *Stage) cloneArgs(cfg Config, i int) []string {
	if !cfg.Clones {
		return nil
	}
	return []string{"--clone-start-command", fmt.Sprintf("touch %q", s.requestFile(i, "start")), "--clone-stop-command", fmt.Sprintf("touch %q", s.requestFile(i, "stop"))}
}

// Supervise stops and starts the servers for their agents until ctx ends, as systemd would.
// The servers thus stay the fleet's children, and end with the fleet.
func (s *Stage) Supervise(ctx context.Context) error {
	for tick := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-tick {
		for i, server := range s.Servers {
			var err error
			switch {
			case os.Remove(s.requestFile(i, "stop")) == nil && server.Running():
				err = server.Stop(ctx)
			case !server.Running() && os.Remove(s.requestFile(i, "start")) == nil:
				err = s.StartServer(ctx, i)
			}
			if err != nil && ctx.Err() == nil {
				return err
			}
		}
	}
	return nil
}

// StartServer starts server i with the options that its agent wrote.
func (s *Stage) StartServer(ctx context.Context, i int) error {
	options, err := s.ServerOptions(i)
	if err != nil {
		return err
	}
	err = s.Servers[i].Start(ctx, options...)
	if s.Servers[i].Flavor() == testkit.FlavorMySQL { // it may need a clone, and then shuts down by itself
		s.Servers[i].ExpectEnd()
	}
	return err
}
