package mysql8

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/wait"
)

// donorCatchUp bounds a donor's wait for the transactions of earlier primaries.
const donorCatchUp = 20 * time.Second

// CanClone returns why the server can take no part in a clone, or nil.
func (s *Server) CanClone(ctx context.Context) error {
	c, err := s.PluginSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	v, err := c.One(ctx, "look for the clone plugin", `SELECT
EXISTS (SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_NAME='clone' AND PLUGIN_STATUS='ACTIVE') AS plugin,
EXISTS (SELECT 1 FROM performance_schema.tls_channel_status WHERE CHANNEL='mysql_main' AND PROPERTY='Enabled' AND VALUE='Yes') AS tls`)
	switch {
	case err != nil:
		return err
	case !v.On("plugin"):
		return fmt.Errorf("%w: it lacks the clone plugin: set plugin_load_add=mysql_clone.so, and restart it", core.ErrUnsupported)
	case !v.On("tls"):
		return fmt.Errorf("%w: it offers no TLS, which a clone needs: give it ssl_cert and ssl_key", core.ErrUnsupported)
	}
	return nil
}

// PrepareDonor refuses a server whose copy could not follow the server's source.
//
// A replica silently drops the transactions that have its own server_id (L3). The recipient may have been a primary under
// any UUID, so the donor must have applied all that earlier primaries wrote. PrepareDonor waits for that.
func (s *Server) PrepareDonor(ctx context.Context) error {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := refuseIncomplete(ctx, c); err != nil {
		return err
	}
	// The server would wait five minutes for a recipient that has crashed, and refuse every other clone meanwhile.
	if err := c.Exec(ctx, "let a broken clone end at once", "SET GLOBAL clone_donor_timeout_after_network_failure=0"); err != nil {
		return err
	}
	r, err := c.SingleSource(ctx)
	if err != nil || r == nil {
		return err
	}
	own, err := readHistory(ctx, c) // first, so that the source has all that was replicated
	if err != nil {
		return err
	}
	source, err := s.askSource(ctx, core.Source{Host: r.SourceHost, Port: r.SourcePort})
	if err != nil {
		return fmt.Errorf("compare with its source: %w", err)
	}
	if err := refuseErrant(own.executed, source.logged(nil)); err != nil {
		return fmt.Errorf("%w: clone from the primary", err)
	}
	waiting, cancel := context.WithTimeout(ctx, donorCatchUp)
	defer cancel()
	for earlier := source.executed.Without(source.uuid); !own.executed.Covers(earlier); {
		if !r.Applying() || !wait.Sleep(waiting, core.WaitSlice) {
			return fmt.Errorf("it has not applied %s of earlier primaries, and the recipient would skip those that it wrote itself: clone from the primary",
				core.Clip(earlier.Minus(own.executed).String()))
		}
		if own, err = readHistory(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// LoginDigest lets two agents see whether they have one login, without showing the password.
func (s *Server) LoginDigest(salt string) (string, error) {
	const rounds = 5000 // as the server hashes a password
	password, err := s.Cfg.Password()
	if err != nil {
		return "", fmt.Errorf("read password of %s: %w", s.Cfg.User, err)
	}
	key, err := pbkdf2.Key(sha256.New, s.Cfg.User+"\x00"+password, []byte(salt), rounds, sha256.Size)
	return hex.EncodeToString(key), err
}
