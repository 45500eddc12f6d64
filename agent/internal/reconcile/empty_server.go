package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// noteServer stores what the agent must know about a server while that is dead or has no transaction.
func noteServer(m rolestate.Memory, grant api.Grant, s mysql.State) rolestate.Memory {
	m.Flavor, m.BinlogIndex = grant.Flavor, cmp.Or(s.BinlogIndex, m.BinlogIndex)
	if !s.Reachable || s.Flavor != mysql.MySQL {
		return m
	}
	if s.Keyring != "" {
		m.Keyring = s.Keyring
	}
	leads := grant.Primary.Address == m.Address && grant.Open
	switch follows := s.Replication != nil && s.Replication.Source() == grant.Primary.Address; {
	case s.GTIDBinlogState != "":
		m.Blank = ""
	case leads || follows:
		m.Blank = s.ServerUUID
	}
	return m
}

// hadGroupData reports whether anything shows that a server without a source has the group's data.
func hadGroupData(m rolestate.Memory, s mysql.State) bool {
	return s.GTIDBinlogState != "" || s.GTIDSlavePos != "" || m.Blank != "" && m.Blank == s.ServerUUID
}

// asEmpty keeps a server with mysql.EmptyMark from writing and from receiving, whatever the grant says (R42). The keepers
// report the server, so it needs no alarm.
func asEmpty(s mysql.State) plan {
	switch r := s.Replication; {
	case !s.Fenced():
		return plan{do: setReadOnly, paused: true}
	case r.ReceiverRuns():
		return plan{do: stopReceiving, why: health.IsEmpty, paused: true}
	}
	return plan{unmanaged: true}
}

// withEmptySource keeps a replica from a new server without transactions at the primary's address (R42). The keepers may
// not know of that server, because its agent has lost its identity too. It accepts any replica and sends heartbeats, so
// the primary would seem alive and the replica unfit, and no failover would begin.
func (l *Loop) withEmptySource(ctx context.Context, p plan, primary api.Datasource, s mysql.State) (plan, error) {
	r := s.Replication
	if l.Logins == nil || primary.ServerID == "" || p.paused || s.GTIDBinlogState == "" && s.GTIDSlavePos == "" {
		return p, nil
	}
	connected := r != nil && r.Source() == primary.Address && r.Receiving() && replication.OtherSource(r, primary)
	if !connected && (p.do != follow || !errors.Is(l.Logins.Reach(ctx, primary), health.ErrOtherServer)) {
		return p, nil
	}
	source, err := convert.Source(primary)
	if err != nil {
		return p, err
	}
	ctx, cancel := context.WithTimeout(ctx, l.RoleTimeout)
	defer cancel()
	if has, err := l.Follower.Database.SourceState(ctx, source); err != nil || has != "" {
		return p, err
	}
	why := fmt.Sprintf("an empty server answers at %s in the primary's place", primary.Address)
	if connected {
		return plan{do: stopReceiving, why: why}, nil
	}
	return plan{alarm: "this server does not replicate, because " + why}, nil
}
