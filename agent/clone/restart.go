package clone

import (
	"context"
	"errors"
	"fmt"
)

// RestartServer stops the server that uses dataDir if it runs, starts it, and waits until the agent can log in. A stopped
// server is started even if ctx has ended. The caller has suspended the agent.
func (r *Recipient) RestartServer(ctx context.Context, dataDir string) error {
	if dataDir == "" || r.cfg.StartCommand == "" {
		return errors.New("the server's data directory and start command must be known")
	}
	server := service{&r.cfg, dataDir}
	if err := server.stop(); err != nil {
		return fmt.Errorf("stop the server: %w", err)
	}
	if err := server.start(ctx); err != nil {
		return fmt.Errorf("start the server: %w", err)
	}
	return nil
}
