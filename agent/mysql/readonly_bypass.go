package mysql

import (
	"context"
	"fmt"
	"io"
	"slices"
)

// Bypass names the accounts that can write on a read-only server, except the agent's account and Config.AdminUsers.
func (s *Server) Bypass(ctx context.Context) ([]string, error) {
	w, err := ask(ctx, s, s.bypassing, func(ctx context.Context, c *session) (*writers, error) {
		v, err := c.version(ctx)
		if err != nil {
			return nil, err
		}
		return c.writers(ctx, v)
	})
	if err != nil {
		return nil, fmt.Errorf("accounts that bypass read_only: %w", err)
	}
	return w.except(append(slices.Clone(s.cfg.AdminUsers), s.cfg.User)), nil
}

// Greets opens a connection and waits for the first byte of the greeting, which even a full server sends. The kernel
// accepts connections for a stopped process, but no greeting follows.
func (s *Server) Greets(ctx context.Context) error {
	network, address := "tcp", s.cfg.Address
	if s.cfg.Socket != "" {
		network, address = "unix", s.cfg.Socket
	}
	conn, err := dialer.DialContext(ctx, network, address)
	if err != nil {
		return fmt.Errorf("greeting of %s: %w", s.cfg.Address, err)
	}
	defer conn.Close()
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetReadDeadline(deadline); err != nil {
			return fmt.Errorf("greeting of %s: %w", s.cfg.Address, err)
		}
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
		return fmt.Errorf("greeting of %s: %w", s.cfg.Address, err)
	}
	return nil
}
