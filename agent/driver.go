package agent

import (
	"context"
	"errors"
	"time"

	"github.com/zerokeeper/zero/agent/internal/clients"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rehearsal"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// driver is all that the agent asks of its database server, of either flavor. Database is its released part, and cannot
// get more methods without breaking other implementations.
type driver interface {
	Database
	catching
	parking
	filtering
	encrypting
	flavored
	viewing
	rehearsing
	health.LoginDatabase
	replication.RestartDatabase
	replication.RepairDatabase
	replication.ReplicaDatabase
	replication.SessionDatabase
}

var _ driver = (*mysql.Server)(nil)

// An embedded type needs a name of its own.
type (
	viewing    = clients.Database
	rehearsing = rehearsal.Database
)

// catching takes either side of a failover's catch-up.
type catching interface {
	Supply(ctx context.Context, timeout time.Duration) (mysql.Received, error)
	CatchUp(ctx context.Context, req mysql.CatchUpRequest) (mysql.Received, error)
	Unblock(ctx context.Context) (stop func())
}

// parking connects a replica to the candidate of a planned switch.
type parking interface {
	Park(ctx context.Context, src mysql.Source) (*mysql.Replication, error)
}

// filtering reads the filters of replication and of the binary log.
type filtering interface {
	Filters(ctx context.Context) (map[string]string, error)
}

// encrypting keeps the TLS settings of replication. No method does I/O.
type encrypting interface {
	// OwnTLS returns the TLS settings that the server replicates with, or last did; nil: unknown.
	OwnTLS() *api.ReplicationTLS
	// SetGroupTLS gives the settings for a server that has none of its own.
	SetGroupTLS(api.ReplicationTLS)
	// LacksTLS reports whether replication lacks a configured setting.
	LacksTLS(*mysql.Replication) bool
}

// flavored refuses a server that cannot take part in a group of the expected flavor.
type flavored interface {
	ExpectFlavor(mysql.Flavor)
}

// lacks names the parts of driver that a Database does not have. The agent leaves out the work that needs them.
type lacks struct {
	catchUp, parking, tls, flavors, view, rehearsal, logins, restarts, repairs, replicas, sessions bool
}

// adapter makes a driver of another implementation of Database. A part that is named in lacks is idle or nil.
type adapter struct {
	Database
	catching
	parking
	filtering
	encrypting
	flavored
	viewing
	rehearsing
	health.LoginDatabase
	replication.RestartDatabase
	replication.RepairDatabase
	replication.ReplicaDatabase
	replication.SessionDatabase
}

// Address settles which of the embedded parts answers.
func (a adapter) Address() string { return a.Database.Address() }

// adapt returns db as a driver. It is the only place that looks for methods beyond Database.
func adapt(db Database) (driver, lacks) {
	if whole, ok := db.(driver); ok {
		return whole, lacks{}
	}
	var l lacks
	a := adapter{Database: db}
	a.catching, l.catchUp = part[catching](db, idle{})
	a.parking, l.parking = part[parking](db, nil)
	a.filtering, _ = part[filtering](db, idle{})
	a.encrypting, l.tls = part[encrypting](db, idle{})
	a.flavored, l.flavors = part[flavored](db, idle{})
	a.viewing, l.view = part[viewing](db, nil)
	a.rehearsing, l.rehearsal = part[rehearsing](db, nil)
	a.LoginDatabase, l.logins = part[health.LoginDatabase](db, nil)
	a.RepairDatabase, l.repairs = part[replication.RepairDatabase](db, nil)
	a.ReplicaDatabase, l.replicas = part[replication.ReplicaDatabase](db, nil)
	a.SessionDatabase, l.sessions = part[replication.SessionDatabase](db, nil)
	var restarts restartsByPosition
	restarts.positioned, l.restarts = part[positioned](db, nil)
	a.RestartDatabase = restarts
	return a, l
}

// part returns db as T, or otherwise if db lacks a method of T.
func part[T any](db Database, otherwise T) (_ T, lacking bool) {
	if own, ok := db.(T); ok {
		return own, false
	}
	return otherwise, true
}

// unless returns a component's optional view of the driver, or nil if the driver lacks it.
func unless[T any](lacking bool, view T) (none T) {
	if lacking {
		return none
	}
	return view
}

// positioned is the released form of replication.RestartDatabase.
type positioned interface {
	PositionAtStart(ctx context.Context) (mysql.GTIDPos, error)
	SkipSequence(ctx context.Context, past mysql.GTIDPos) error
	Crashed(ctx context.Context) (bool, error)
}

type restartsByPosition struct{ positioned }

func (r restartsByPosition) SetAtStart(ctx context.Context) (gtid.Set, error) {
	pos, err := r.PositionAtStart(ctx)
	return pos.Set(), err
}

// idle stands in for the parts whose absence changes nothing: no filters, no TLS settings, no locks to clear.
type idle struct{}

func (idle) Filters(context.Context) (map[string]string, error) { return nil, nil }
func (idle) OwnTLS() *api.ReplicationTLS                        { return nil }
func (idle) SetGroupTLS(api.ReplicationTLS)                     {}
func (idle) LacksTLS(*mysql.Replication) bool                   { return false }
func (idle) ExpectFlavor(mysql.Flavor)                          {}
func (idle) Unblock(context.Context) (stop func())              { return func() {} }

func (idle) Supply(context.Context, time.Duration) (mysql.Received, error) {
	return mysql.Received{}, errors.ErrUnsupported
}

func (idle) CatchUp(context.Context, mysql.CatchUpRequest) (mysql.Received, error) {
	return mysql.Received{}, errors.ErrUnsupported
}
