package testkit

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Account is a database account.
type Account struct{ User, Password string }

// Quote makes an SQL string literal of s for a server without NO_BACKSLASH_ESCAPES.
func Quote(s string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(s) + "'"
}

// Follow points m at primary, from its own GTID position, and starts semi-synchronous replication. It waits for nothing.
func (m *Instance) Follow(ctx context.Context, primary *Instance, account Account, options ...string) error {
	if err := m.PointAt(ctx, primary, account, options...); err != nil {
		return err
	}
	return m.Exec(ctx, m.SQL("SET GLOBAL rpl_semi_sync_slave_enabled=1"), m.SQL("START SLAVE"))
}

// PointAt stops replication and sets its source. It neither starts a thread nor turns semi-sync on.
// options are further ones of CHANGE MASTER.
func (m *Instance) PointAt(ctx context.Context, primary *Instance, account Account, options ...string) error {
	change := fmt.Sprintf(m.SQL("CHANGE MASTER TO MASTER_HOST=%s, MASTER_PORT=%d, MASTER_USER=%s, MASTER_PASSWORD=%s, "+
		"MASTER_USE_GTID=slave_pos, MASTER_CONNECT_RETRY=1, MASTER_HEARTBEAT_PERIOD=0.5"),
		Quote(primary.cfg.Host), primary.Port(), Quote(account.User), Quote(account.Password))
	change += m.Pick("", ", SOURCE_SSL=0, SOURCE_RETRY_COUNT=0, GET_SOURCE_PUBLIC_KEY=1")
	for _, option := range options {
		change += ", " + m.SQL(option)
	}
	return m.Exec(ctx, m.SQL("STOP SLAVE"), change)
}

// poll is Poll with DefaultPatience.
func poll(ctx context.Context, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(DefaultPatience))
	defer cancel()
	return Poll(ctx, 0, check)
}

// WaitAcknowledgers waits until exactly count replicas acknowledge the commits of m.
func (m *Instance) WaitAcknowledgers(ctx context.Context, count int) error {
	return poll(ctx, func(ctx context.Context) error {
		row, err := m.Row(ctx, "SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_semi_sync_master_clients', 'Rpl_semi_sync_source_clients')")
		if err == nil && row["Value"] != strconv.Itoa(count) {
			err = fmt.Errorf("%s replicas acknowledge to %s, want %d", row["Value"], m.cfg.Name, count)
		}
		return err
	})
}

// Position is gtid_binlog_pos on MariaDB, and gtid_executed on MySQL, which omits the commits that wait.
func (m *Instance) Position(ctx context.Context) (string, error) {
	return m.Value(ctx, m.SQL("SELECT @@gtid_binlog_pos"))
}

// WaitCaughtUp waits until m has applied what primary had logged at the call, and both replication threads run.
// The primary may go on writing. After the last write, use Settle.
func (m *Instance) WaitCaughtUp(ctx context.Context, primary *Instance) error {
	pos, err := primary.Position(ctx)
	if err != nil {
		return err
	}
	return poll(ctx, func(ctx context.Context) error {
		_, err := m.applied(ctx, pos)
		return err
	})
}

// applied returns the replica's status if both threads run and pos is applied.
func (m *Instance) applied(ctx context.Context, pos string) (map[string]string, error) {
	s, err := m.ReplicaStatus(ctx)
	if err != nil {
		return nil, err
	}
	if s["Slave_IO_Running"] != "Yes" || s["Slave_SQL_Running"] != "Yes" {
		return nil, fmt.Errorf("%s does not replicate: IO %s, SQL %s %s", m.cfg.Name, s["Slave_IO_Running"], s["Slave_SQL_Running"],
			strings.TrimSpace(s["Last_IO_Error"]+" "+s["Last_SQL_Error"]))
	}
	reached, err := m.Value(ctx, m.Pick("SELECT MASTER_GTID_WAIT(?, 0)", "SELECT NOT GTID_SUBSET(?, @@global.gtid_executed)"), pos)
	if err == nil && reached != "0" {
		err = errors.New(m.cfg.Name + " has not reached " + pos)
	}
	return s, err
}

// WaitReceived waits until the relay log of m holds all that primary has logged. It suits a replica whose applier the test holds back.
// A semi-sync commit proves this for only one of the replicas.
func (m *Instance) WaitReceived(ctx context.Context, primary *Instance) error {
	return poll(ctx, func(ctx context.Context) error {
		pos, err := primary.Position(ctx)
		if err != nil {
			return err
		}
		s, err := m.ReplicaStatus(ctx)
		whole := err == nil && s["Gtid_IO_Pos"] == pos
		if err == nil && m.Flavor() == FlavorMySQL {
			whole, err = m.covers(ctx, s["Gtid_IO_Pos"], pos)
		}
		if err == nil && !whole {
			err = fmt.Errorf("%s has received %q of %q %s", m.cfg.Name, s["Gtid_IO_Pos"], pos, s["Last_IO_Error"])
		}
		return err
	})
}

// Settle waits until replication from m is at rest: each replica runs, has applied everything, stands at the file and offset of m,
// and reports no lag. A replica reaches these states one after another, so none of them proves the next.
func (m *Instance) Settle(ctx context.Context, replicas ...*Instance) error {
	return poll(ctx, func(ctx context.Context) error {
		for _, replica := range replicas {
			if err := replica.atRest(ctx, m); err != nil {
				return err
			}
		}
		return nil
	})
}

func (m *Instance) atRest(ctx context.Context, primary *Instance) error {
	pos, err := primary.Position(ctx)
	if err != nil {
		return err
	}
	s, err := m.applied(ctx, pos)
	if err != nil {
		return err
	}
	end, err := primary.BinlogEnd(ctx)
	if err != nil {
		return err
	}
	if at, want := s["Relay_Master_Log_File"]+":"+s["Exec_Master_Log_Pos"], end["File"]+":"+end["Position"]; at != want {
		return fmt.Errorf("%s is at %s, and %s at %s", m.cfg.Name, at, primary.cfg.Name, want)
	}
	if lag := s["Seconds_Behind_Master"]; lag != "0" {
		return fmt.Errorf("%s reports a lag of %q", m.cfg.Name, lag)
	}
	return nil
}
