package mariadb

import (
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// Contents describes the server, even an unsupported one.
func (s *Server) Contents(ctx context.Context) (core.Contents, error) {
	c, err := s.session(ctx, s.Work)
	if err != nil {
		return core.Contents{}, err
	}
	defer c.Close()
	has, err := c.Contents(ctx)
	if err != nil {
		return has, err
	}
	_, binlogState, slavePos, err := c.gtids(ctx)
	if err != nil {
		return has, err
	}
	state, err := core.Executed(binlogState, slavePos)
	has.Executed = state.String()
	return has, err
}

// ContinueAt gives a fresh physical copy its position, and the history that donorState has up to that position. The copy
// has no binary log, and its gtid_slave_pos lacks the donor's own writes.
func (s *Server) ContinueAt(ctx context.Context, position, donorState string) error {
	pos, err := core.ParseGTIDPos(position)
	if err != nil {
		return err
	}
	return s.change(ctx, "setting the position", func(c *session) error {
		_, logged, _, err := c.gtids(ctx)
		if err != nil {
			return err
		}
		if logged != "" {
			return errors.New("the server wrote " + logged + " at its start: make init_file and start scripts set sql_log_bin=0")
		}
		if err := c.Exec(ctx, "set the position", "SET GLOBAL gtid_slave_pos='"+pos.String()+"'"); err != nil {
			return err
		}
		return s.inherit(ctx, c, core.Source{GTIDState: donorState})
	})
}
