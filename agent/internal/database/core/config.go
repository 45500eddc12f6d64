package core

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Limits and defaults of Config.
const (
	DefaultStatementTimeout = 3 * time.Second
	minStatementTimeout     = 100 * time.Millisecond
	maxStatementTimeout     = time.Minute
)

// Config says which server this is and how to log in to it. The zero value is
// not usable: Address, User and Password are needed.
type Config struct {
	// Address is the datasource's host:port as the configuration names it. It
	// identifies the server; connections go there unless Socket is set.
	Address string
	// Socket is the path of the server's unix socket. Optional.
	Socket string

	// User and Password log in to the local server with the grants of InitSQL.
	// Password is called for every new connection, so a secret may change.
	User     string
	Password func() (string, error)
	// TLS encrypts TCP connections to the local server. Optional.
	TLS *tls.Config

	// ReplicationUser and ReplicationPassword are what this server uses to log
	// in to its source. Needed by Follow only.
	ReplicationUser     string
	ReplicationPassword func() (string, error)
	// ReplicationTLS is the least TLS that replication uses. Follow adds these settings to those that the server has or
	// last had, and takes none away.
	ReplicationTLS ReplicationTLS
	// TLSMemory is a file that keeps the server's TLS settings while it has no source. Optional.
	TLSMemory string
	// SourceNames is a file that keeps the source's name while the server has its IP address because DNS fails. Optional.
	SourceNames string
	// LiftedSettings is a file that keeps MASTER_DELAY and slave_parallel_mode while a drain has changed them. Optional.
	LiftedSettings string
	// KeptRelayLog is a file that records MariaDB's old relay log while the replica fetches its backlog again. Without it, or
	// without Socket, Follow applies the backlog of a restarted replica first.
	KeptRelayLog string

	// DataDir is where free disk space is measured; empty means the server's
	// own @@datadir.
	DataDir string
	// AdminUsers may hold READ_ONLY ADMIN without failing Preflight, like the agent's user. A fence still kills the
	// sessions of AdminUsers.
	AdminUsers []string
	// SemiSync makes Promote turn the semi-sync source on and Follow the semi-sync replica.
	SemiSync bool
	// ManageEvents lets the event scheduler follow the role: off when fenced or
	// following, on when promoted. It needs SUPER. Without it a server with
	// enabled events is not fenced.
	ManageEvents bool

	// StrictAccounts means that the accounts are those of InitParams.Strict.
	StrictAccounts bool

	// StatementTimeout bounds each statement and each connect that has no bound
	// of its own. 0 means DefaultStatementTimeout.
	StatementTimeout time.Duration
	Logger           hclog.Logger
}

// Validate reports everything that is wrong with the configuration.
func (c Config) Validate() error {
	var errs []error
	if _, _, err := SplitAddress(c.Address); err != nil {
		errs = append(errs, fmt.Errorf("address: %w", err))
	}
	if c.User == "" {
		errs = append(errs, errors.New("user: missing"))
	}
	if c.Password == nil {
		errs = append(errs, errors.New("password: missing"))
	}
	if (c.ReplicationUser == "") != (c.ReplicationPassword == nil) {
		errs = append(errs, errors.New("replication user and password: give both or neither"))
	}
	errs = append(errs, c.ReplicationTLS.validate())
	if c.ReplicationUser != "" && c.ReplicationUser == c.User {
		errs = append(errs, errors.New("replication user: must not be the agent's own"))
	}
	if t := c.StatementTimeout; t != 0 && (t < minStatementTimeout || t > maxStatementTimeout) {
		errs = append(errs, fmt.Errorf("statement timeout: %s is not between %s and %s", t, minStatementTimeout, maxStatementTimeout))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("mysql config: %w", err)
	}
	return nil
}

func (c Config) withDefaults() Config {
	if c.StatementTimeout == 0 {
		c.StatementTimeout = DefaultStatementTimeout
	}
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	return c
}

// SplitAddress splits host:port and checks both parts.
func SplitAddress(address string) (host string, port uint16, err error) {
	host, p, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	if host == "" {
		return "", 0, fmt.Errorf("%q has no host", address)
	}
	n, err := strconv.ParseUint(p, 10, 16)
	if err != nil || n == 0 {
		return "", 0, fmt.Errorf("%q: the port is not between 1 and 65535", address)
	}
	return host, uint16(n), nil
}
