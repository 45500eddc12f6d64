package health

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
)

// killTimeout bounds the wait for a killed server to be gone.
const killTimeout = 5 * time.Second

// notePatience is the most that the note of a kill adds to a failover.
const notePatience = 20 * time.Millisecond

func (s *Server) ownKill(why string) crashes.Kill {
	return crashes.Kill{Dir: crashes.Dir(s.cfg.Dir), Why: why, Patience: notePatience, Log: s.log}
}

// Kill ends the server's process. Queued statements die with it, and no session that waits for an acknowledgement gets
// an OK (R22).
func (s *Server) Kill(ctx context.Context, why string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killTimeout)
	defer cancel()
	s.log.Error("killing the database server", "datasource", s.db.Address(), "why", why)
	if err := s.ownKill(why).Do(func() error { return s.db.Kill(ctx, s.DataDir()) }); err != nil {
		s.alarms.SetWarning(finding.ServerUnkillable, "cannot kill the server: "+err.Error())
		s.log.Error("the database server could not be killed", "datasource", s.db.Address(), "error", err)
		return err
	}
	s.died()
	return nil
}

// KillInRecovery kills a server that has not answered since its death, because its role is now permanently lost. The next
// start reads the new ServerConf and truncates the transactions that crash recovery has not committed.
func (s *Server) KillInRecovery() {
	if now := s.Status(); !now.Dead || now.Clone.Suspended {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
	defer cancel()
	// Kill also succeeds if the last process is gone and no other was started, so its result cannot tell whether it killed one.
	_, notFound := s.db.Attach(ctx, s.DataDir())
	kill := s.ownKill("it was being started as a primary, and is not one any more")
	if notFound != nil {
		kill.Dir = "" // the last process may have crashed, and be without its record yet
	}
	switch err := kill.Do(func() error { return s.db.Kill(ctx, s.DataDir()) }); {
	case err == nil && notFound == nil:
		s.log.Warn("the server was being started as a primary, and is not one any more: killed, to be started as a replica", "datasource", s.db.Address())
	case err != nil && !errors.Is(err, mysql.ErrNoProcess):
		s.log.Warn("the server is being started as a primary, and is not one any more: it may have to be rebuilt", "datasource", s.db.Address(), "error", err)
	}
}
