package core

import (
	"context"
	"fmt"
	"strings"
)

// Binlog reads the position of a role. It returns ErrBinlogOff for a master
// without a binary log and ErrNotReplica for a slave without a source.
func (o *Roles) Binlog(ctx context.Context, role Role) (Binlog, error) {
	c, err := o.s.WorkSession(ctx)
	if err != nil {
		return Binlog{}, err
	}
	defer c.Close()
	b, err := o.binlog(ctx, c, role)
	if err != nil {
		return Binlog{}, fmt.Errorf("binlog position of %s as %s: %w", o.s.Cfg.Address, role, err)
	}
	return b, nil
}

func (o *Roles) binlog(ctx context.Context, c *Session, role Role) (b Binlog, err error) {
	var r *Replication
	switch role {
	case RoleMaster:
		b.File, b.Position, err = o.steps.BinlogEnd(ctx, c)
	case RoleSlave:
		if r, err = c.Replica(ctx); err == nil {
			b.File, b.Position, b.GTIDIOPos = r.RelaySourceFile, r.ExecSourcePos, r.GtidIOPos
		}
	default:
		err = fmt.Errorf("role %q is neither %q nor %q", Clip(string(role)), RoleMaster, RoleSlave)
	}
	if err == nil {
		err = o.steps.AddPositions(ctx, c, &b, r)
	}
	return b, err
}

// BinlogEnd reads where the server's own binary log ends, with the flavor's statement.
func (c *Session) BinlogEnd(ctx context.Context, statement string) (file string, position uint64, err error) {
	list, err := c.Query(ctx, strings.ToLower(statement), statement)
	if err != nil {
		return "", 0, err
	}
	if len(list) == 0 {
		return "", 0, fmt.Errorf("%w: set log_bin", ErrBinlogOff)
	}
	return list[0]["File"], list[0].Uint("Position"), nil
}

// Rotate starts a new binary log file if the current file exceeds limit bytes. The statement is not replicated.
func (o *Roles) Rotate(ctx context.Context, limit uint64) error {
	ctx, cancel := context.WithTimeout(ctx, o.s.Cfg.StatementTimeout)
	defer cancel()
	c, err := o.s.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := o.rotate(ctx, c, limit); err != nil {
		return fmt.Errorf("begin a new binary log file of %s: %w", o.s.Cfg.Address, err)
	}
	return nil
}

func (o *Roles) rotate(ctx context.Context, c *Session, limit uint64) error {
	if err := o.steps.MayRotate(ctx, c); err != nil {
		return err
	}
	_, position, err := o.steps.BinlogEnd(ctx, c)
	if err != nil || position <= limit {
		return err
	}
	return c.Exec(ctx, "flush binary logs", "FLUSH LOCAL BINARY LOGS")
}
