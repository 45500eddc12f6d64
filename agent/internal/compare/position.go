package compare

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/series"
	"github.com/zerokeeper/zero/transport/site"
)

// lagLimit is how long a replica may take to reach the primary's position.
const lagLimit = 5 * time.Second

var owningThread = regexp.MustCompile(`#\d+`)

// position returns GTIDs that include every transaction whose changes are visible. MySQL releases a transaction's locks before it
// moves the GTID from gtid_owned to gtid_executed, so both are read, in that order.
func (s *server) position(ctx context.Context) (string, error) {
	first, err := s.row(ctx, s.pick("SELECT @@global.gtid_binlog_pos", "SELECT @@global.gtid_owned"))
	if err != nil {
		return "", err
	}
	if !s.mysql {
		return first[0], nil
	}
	executed, err := s.row(ctx, "SELECT @@global.gtid_executed")
	if err != nil {
		return "", err
	}
	return strings.Trim(executed[0]+","+owningThread.ReplaceAllString(first[0], ""), ","), nil
}

// await returns once a replica has applied position.
func (s *server) await(ctx context.Context, position string, limit time.Duration) error {
	row, err := s.row(ctx, fmt.Sprintf("SELECT %s(%s, %.3f)", s.pick("MASTER_GTID_WAIT", "WAIT_FOR_EXECUTED_GTID_SET"), quote(position), limit.Seconds()))
	if err == nil && row[0] != "0" {
		return &obstacle{Server: s.address, Kind: api.ObstacleBehind, Reason: fmt.Sprint("it has not reached the primary's position within ", limit)}
	}
	return err
}

// abreast reads the primary, which is servers[0], at once, and each replica as soon as it has reached the primary's position.
func abreast[T any](ctx context.Context, servers []*server, lag time.Duration, read func(*server) (T, error)) ([]T, error) {
	position, err := servers[0].position(ctx)
	if err != nil {
		return nil, err
	}
	return onAll(servers, func(s *server) (none T, _ error) {
		if s != servers[0] {
			if err := s.await(ctx, position, lag); err != nil {
				return none, err
			}
		}
		return read(s)
	})
}

func catchUp(ctx context.Context, servers []*server, lag time.Duration) error {
	_, err := abreast(ctx, servers, lag, func(*server) (struct{}, error) { return struct{}{}, nil })
	return err
}

// These give 1 on a standby's primary that is not fenced, and need no privilege for replication. MariaDB has a connection's
// variable only while the connection exists.
const (
	followsOnMariaDB = "SELECT COUNT(*) FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'Slaves_running' AND VARIABLE_VALUE > 0" +
		" AND @@global." + site.Channel + ".slave_parallel_mode IS NOT NULL"
	followsOnMySQL = "SELECT COUNT(*) FROM performance_schema.replication_applier_status WHERE SERVICE_STATE = 'ON' AND CHANNEL_NAME = '" + site.Channel + "'"
)

// stillPrimary fails unless the server is writable, or applies its group's source. Only then can no other server have sent
// the replicas a change.
func (s *server) stillPrimary(ctx context.Context) error {
	row, err := s.row(ctx, "SELECT "+series.WritableSQL)
	if err == nil && row[0] != "1" {
		row, err = s.row(ctx, s.pick(followsOnMariaDB, followsOnMySQL))
	}
	if err == nil && row[0] != "1" {
		return api.Errorf(api.NotReady, "%s is read-only, and a comparison needs a writable primary", s.address)
	}
	return err
}
