package fleet

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// ReplicationTimeout limits Replicate.
const ReplicationTimeout = 30 * time.Second

// Account is a database account for '%'.
type Account = testkit.Account

// Replicate sets up a writable primary and semi-sync replicas with plain SQL, as an operator does before zero takes over. It creates the
// account where needed, and waits until every replica has caught up and acknowledges. The servers' GTID state must be empty.
func (f *Fleet) Replicate(ctx context.Context, primary *Maria, account Account, replicas ...*Maria) error {
	ctx, cancel := context.WithTimeout(ctx, ReplicationTimeout)
	defer cancel()
	// Any server may be promoted, so each needs the account. sql_log_bin=0 keeps the GTID state empty.
	for _, m := range append([]*Maria{primary}, replicas...) {
		user := testkit.Quote(account.User) + "@'%'"
		err := m.Force(ctx, "SET SESSION sql_log_bin=0",
			fmt.Sprintf("CREATE USER IF NOT EXISTS %s IDENTIFIED BY %s", user, testkit.Quote(account.Password)),
			"GRANT REPLICATION SLAVE ON *.* TO "+user)
		if err != nil {
			return fmt.Errorf("replicate: %w", err)
		}
	}
	if err := primary.Exec(ctx, "SET GLOBAL read_only=0"); err != nil {
		return fmt.Errorf("replicate: %w", err)
	}
	if len(replicas) == 0 {
		return nil
	}
	if err := primary.Exec(ctx, primary.SQL("SET GLOBAL rpl_semi_sync_slave_enabled=0; SET GLOBAL rpl_semi_sync_master_enabled=1")); err != nil {
		return fmt.Errorf("replicate: %w", err)
	}
	err := each(ctx, len(replicas), func(ctx context.Context, i int) error {
		if err := replicas[i].Follow(ctx, primary, account); err != nil {
			return err
		}
		return replicas[i].WaitCaughtUp(ctx, primary)
	})
	if err != nil {
		return fmt.Errorf("replicate: %w", err)
	}
	if err := primary.WaitAcknowledgers(ctx, len(replicas)); err != nil {
		return fmt.Errorf("replicate: %w", err)
	}
	return nil
}

// Follow is the instance's Follow for a server of the fleet, with TLS as setup's agents use it.
func (m *Maria) Follow(ctx context.Context, primary *Maria, account Account) error {
	return m.Instance.Follow(ctx, primary.Instance, account, m.sourceTLS(primary)...)
}

// PointAt is the instance's PointAt, with TLS as in Follow.
func (m *Maria) PointAt(ctx context.Context, primary *Maria, account Account) error {
	return m.Instance.PointAt(ctx, primary.Instance, account, m.sourceTLS(primary)...)
}

func (m *Maria) sourceTLS(primary *Maria) []string {
	if primary.authority == nil {
		return nil
	}
	if m.authority != primary.authority { // another site's
		return []string{"MASTER_SSL=1", "MASTER_SSL_VERIFY_SERVER_CERT=0"}
	}
	return []string{"MASTER_SSL=1", "MASTER_SSL_CA=" + testkit.Quote(m.CAFile()), "MASTER_SSL_VERIFY_SERVER_CERT=1"}
}

// WaitCaughtUp is the instance's WaitCaughtUp for a server of the fleet.
func (m *Maria) WaitCaughtUp(ctx context.Context, primary *Maria) error {
	return m.Instance.WaitCaughtUp(ctx, primary.Instance)
}
