package clone

import (
	"context"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// DefaultKeepOld is how long replaced data stays on the disk.
const DefaultKeepOld = 7 * 24 * time.Hour

// Host is the agent that manages the recipient's server.
type Host interface {
	// MayReplace checks that the group can spare the server, and returns the donor. A server in no group gets no donor.
	MayReplace(ctx context.Context, id, donor string, external bool) (api.Peer, error)
	// SetCloning marks the server as one that neither acknowledges nor becomes the primary.
	SetCloning(bool)
	// Suspend makes the agent leave the server alone until resume. With check, Suspend repeats MayReplace first.
	Suspend(ctx context.Context, id string, check bool) (resume func(), err error)
	// Rejoin makes the suspended server replicate from its group's primary, if the server has a group.
	Rejoin(ctx context.Context) error
}

// Config configures a Recipient. StateDir, Server and Host are required.
type Config struct {
	StateDir string // the agent's data directory
	Server   *mysql.Server
	Host     Host
	Trust    *trust.Holder          // proves this agent to the group's donors, once it has an identity
	Token    func() (string, error) // shared with the group's donors; needed while one side has no identity
	// Dial connects to a donor's agent; nil: TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)

	// StartCommand and StopCommand run in sh. MariaDB needs StartCommand, which may stay in the foreground. Without
	// StopCommand the server gets SIGTERM.
	StartCommand, StopCommand string
	// Accounts returns the SQL that creates this agent's accounts in a copy of MariaDB.
	Accounts func(external bool) (string, error)

	External External
	// DonorUser and DonorPassword log in to a MySQL donor that is not external.
	DonorUser     string
	DonorPassword func() (string, error)

	// Beside makes a MySQL server keep its data until the copy is complete, where that is possible.
	Beside bool

	// MayDelete asks the keepers whether other servers have all the executed GTIDs, so that the clone id may delete the data
	// first. nil: they never have.
	MayDelete func(ctx context.Context, id, executed string) error
	// SetDeleted is optional. It is told whether the server is without data because a clone has made room.
	SetDeleted func(bool)

	KeepOld time.Duration // 0: DefaultKeepOld
	Logger  hclog.Logger
	Changed func() // optional; called after each change of phase or state
}

// External is a donor outside the group.
type External struct {
	Address string                 // MariaDB: the listen address of the donor's agent; MySQL: the server
	User    string                 // MySQL only
	Secret  func() (string, error) // MariaDB: the donor's token; MySQL: the password of User

	// InitUser is an administrator of a MySQL donor. That account restores zero's accounts in the copy.
	InitUser     string
	InitPassword func() (string, error)
}
