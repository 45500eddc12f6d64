package mysql

import (
	"context"
	"crypto/rsa"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/serveraccounts"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/distance"
	"github.com/zerokeeper/zero/transport/markers"
	"github.com/zerokeeper/zero/transport/newcomers"
	"github.com/zerokeeper/zero/transport/resolve"
)

// User is an account that clients log in with.
type User struct {
	Name      string
	Password  string
	HostGroup string // where the user's statements go
	// BackendUser and BackendPassword log in to the servers; when BackendUser is empty, Name and Password do.
	BackendUser     string
	BackendPassword string
	// RequireTLS refuses logins over connections that are not encrypted.
	RequireTLS bool
	// MaxConnections bounds the user's connections to this proxy. With 0, only
	// Config.MaxConnections applies.
	MaxConnections int
	// SecondPassword, if not empty, is accepted too, and is tried on servers that refuse Password.
	SecondPassword string
	// Hashed: Password and SecondPassword are hashes of mysql_native_password, "*" and 40 hexadecimal digits.
	Hashed bool
	// Networks are where clients may connect from: prefixes such as 10.0.0.0/24, and "socket" for the unix socket, with
	// commas between them. Empty: anywhere.
	Networks string
	// ReadSplit sends the user's plain reads to the replicas in Group.Reads.
	ReadSplit bool
	// MaxStaleness is the age of the oldest write that such a read may miss. With 0 it misses none.
	MaxStaleness time.Duration
	// SplitTransactions extends ReadSplit to the plain reads of read-only transactions.
	SplitTransactions bool
	// UnpinAfterRoutines examines a session that has run a routine, so that it is pooled and split again. Replay implies it.
	UnpinAfterRoutines bool
	// Replay runs the user's open transactions again when their server is lost.
	Replay bool
	// ReadBinlog lets the user read the primary's binary log through a proxy.
	ReadBinlog bool

	// Of one client's login.
	key  string               // of Password, if Hashed
	from netip.AddrPort       // not valid for the unix socket
	pass *serveraccounts.Pass // nil unless the servers own the account
}

// Group is a host group.
type Group struct {
	Name string
	Gate *gate.Gate
	// TLS encrypts connections to the group's servers. Without RootCAs a server proves its certificate with the
	// account's password, which MariaDB does from 11.4 on. Nil: connections are not encrypted.
	TLS *tls.Config
	// Greeting is the primary's latest. A login that reaches no server gets its status flags. Nil: unknown.
	Greeting *ServerGreeting
	// Flavor is api.FlavorMySQL for a group whose OKs the proxy withholds during a shutdown. That takes one more connection to the primary.
	Flavor string
	// User and Password are the group's own account. On MySQL it lists the user variables of a session that has run a routine.
	User, Password string
	// Outage makes logins and pings fail once it has lasted. Nil: the primary takes connections, or nobody knows.
	Outage *Outage
	// Distances has the round-trip times to the group's servers. Nil: they are unknown.
	Distances *distance.Table
	// Pool shares the connections to the group's primary between sessions.
	Pool PoolLimits
	// ClientAddress tells the servers each client's address, with the PROXY protocol. They must be MariaDB.
	ClientAddress bool
	// AddressOptional logs in without the address where a server does not list this proxy yet.
	AddressOptional bool
	// CheckKey opens the servers' procedures that confirm a password. It is empty where those ask for none.
	CheckKey accounts.CheckKey
	// PasswordKey decrypts the passwords of clients without TLS that have the primary's public key. It may be nil.
	PasswordKey *rsa.PrivateKey
	// Reads names the replicas for users with ReadSplit. Nil: the group has no such user.
	Reads *ReadServers
	// Confirmed records the commits whose OK a client gets. Nil: nothing is recorded.
	Confirmed *Confirmed
	// Replays is nil if new work waits for no other proxy.
	Replays *Replays
	// RefusalAsDeadlock lets a session outlive a refused replay, with error 1213, if its transaction has left nothing behind.
	RefusalAsDeadlock bool
	// Fresh bounds and counts the reads while the proxy is cut off from the keepers. Nil: they go on uncounted.
	Fresh *Freshness
	// Feed serves users with ReadBinlog. Nil: they are refused.
	Feed *Feed
	// EnforceRequireSSL refuses a client without TLS if its account or its server demands TLS.
	EnforceRequireSSL bool
	// Site makes a standby refuse writes, and a frozen site refuse logins. Call Server.CloseDemoted after changing it to those.
	Site api.SiteRole
}

// Directory looks up users and host groups. Every login and statement consults the Directory, so
// that a new configuration takes effect at once. Lookups must answer from memory.
type Directory interface {
	LookupUser(name string) (User, bool)
	LookupGroup(name string) (Group, bool)
}

// Dialer opens connections to servers.
type Dialer struct {
	// Dial opens a TCP connection; nil means the operating system's.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Timeout bounds connecting and logging in together. Default 2 s.
	Timeout time.Duration
	// TLS is Group.TLS for probes.
	TLS *tls.Config
	// Greeted, if set, receives the server's greeting, even if the login then fails.
	Greeted func(ServerGreeting)
	// Identified, if set, makes a probe ask for the server's identity, and receives the answer.
	Identified func(Identity)
	// Granted, if set, makes a probe ask for the account's privileges. It receives them unless the server does not say.
	Granted func(Grants)
	// Markers, if set, makes a probe check what the key replay needs for its account, and receives the result.
	Markers func(markers.Problem)
	// ClientAddress and AddressOptional are the Group's, for probes.
	ClientAddress, AddressOptional bool
	// Vouch, if set, may refuse a connection to a host name before its login. Only with Vouch does the name's last good
	// address serve while DNS fails. It does not see the connections of Dial.
	Vouch func(ctx context.Context, address string, route resolve.Route) error
	// Distances, if set, measures each connection. With Vouch, an unanswered attempt to connect is then repeated sooner
	// than the kernel would, which suits probes and not a crowd of sessions.
	Distances *distance.Table
	// Keep, if set, receives the connection of a successful probe, and must close it.
	Keep func(*ProbeConn)

	// Permit may refuse a server before any connection to it. It is optional.
	Permit func(address string) error
}

// DefaultMaxConnections is the default of Config.MaxConnections.
const DefaultMaxConnections = 10_000

// Config of a Server. A zero field means its default, never "unlimited".
type Config struct {
	Directory Directory
	Logger    hclog.Logger // nil: silent
	Dialer    Dialer

	// Greeting returns the greeting for the next client, and must answer from memory. If Greeting
	// is nil or returns no version, the proxy greets as MariaDB 10.11 with utf8mb4.
	Greeting func() ServerGreeting
	// AwaitGreeting, if set, is called before Greeting. It may wait briefly for a greeting that is
	// about to become known.
	AwaitGreeting func(ctx context.Context)

	// TLS, if set, is offered to clients.
	TLS *tls.Config

	// KillElsewhere passes on a KILL of a connection that this proxy does not have. Nil: there is no other proxy.
	KillElsewhere func(ctx context.Context, user string, id uint32, query bool) (found bool, err error)

	// WarmUsers names one user of each host group that has PoolLimits.Init. That user's account opens the connections
	// until a client has come. Nil: no connection is opened beforehand.
	WarmUsers func() []string

	// Balancers are the networks whose peers may send a PROXY protocol header.
	Balancers []netip.Prefix

	ServerVersion  string        // overrides Greeting's
	Collation      byte          // overrides Greeting's
	MaxConnections int           // of clients; a further client replaces the oldest unfinished login, or is refused
	Patience       time.Duration // minimum time for a login before it may be replaced. Default newcomers.Patience
	MaxDials       int           // concurrent connection attempts to one server. Default 64
	Handshake      time.Duration // from the accept to the end of the login. Default 10 s
	IdleTimeout    time.Duration // a client that sends no command is disconnected after one to two times this. Default 8 h
	ReadTimeout    time.Duration // for the rest of a packet that has begun. Default 60 s
	WriteTimeout   time.Duration // for a write to a peer. Default 60 s
	AnswerTimeout  time.Duration // for a server to take a statement with its file, and to answer it. Default 24 h
	// BackendWait bounds how long an unsent statement waits for an unreachable primary. Default:
	// the host group's hold timeout.
	BackendWait time.Duration
	// SweepInterval is how often idle transactions are checked for a dead server connection, and
	// running statements for a dead client. Default 500 ms.
	SweepInterval time.Duration

	MaxBufferedBytes int // of a command kept in memory; longer ones are streamed. Default 1 MiB
	MaxPacketBytes   int // of a command that must be kept in memory whole. Default 64 MiB
	MaxStateBytes    int // of session state remembered for moving a session. Default 1 MiB
	MaxStatements    int // prepared statements of one session. Default 16,382, as MySQL's max_prepared_stmt_count
	MaxLongDataBytes int // of COM_STMT_SEND_LONG_DATA remembered by one session. Default 16 MiB

	// PureFunctions names stored functions that change nothing: a SELECT that calls them is a read.
	// The list may also name procedures that leave the session unchanged. After any other routine,
	// a session moves only if its old server can report the session's state.
	PureFunctions []string

	// Digests counts and times statements, for Digests, Sessions and QueryMetrics.
	Digests bool
	// SlowLog is the file for statements that take SlowLogTime or longer. It implies Digests. Empty: none.
	SlowLog     string
	SlowLogSize int64                // in bytes, at which the file is rotated. Default DefaultSlowLogSize
	SlowLogTime func() time.Duration // must answer from memory. Default 1 s
}

// Validate reports every field that cannot be used.
func (c Config) Validate() error {
	var errs []error
	if c.Directory == nil {
		errs = append(errs, errors.New("mysql: no directory of users and host groups"))
	}
	for _, f := range []struct {
		name  string
		value int64
	}{
		{"max connections", int64(c.MaxConnections)}, {"patience", int64(c.Patience)}, {"max dials", int64(c.MaxDials)},
		{"handshake timeout", int64(c.Handshake)}, {"idle timeout", int64(c.IdleTimeout)},
		{"read timeout", int64(c.ReadTimeout)}, {"write timeout", int64(c.WriteTimeout)},
		{"answer timeout", int64(c.AnswerTimeout)}, {"backend wait", int64(c.BackendWait)},
		{"sweep interval", int64(c.SweepInterval)}, {"dial timeout", int64(c.Dialer.Timeout)},
		{"max buffered bytes", int64(c.MaxBufferedBytes)}, {"max packet bytes", int64(c.MaxPacketBytes)},
		{"max state bytes", int64(c.MaxStateBytes)}, {"max statements", int64(c.MaxStatements)},
		{"max long data bytes", int64(c.MaxLongDataBytes)},
	} {
		if f.value < 0 {
			errs = append(errs, fmt.Errorf("mysql: %s is negative", f.name))
		}
	}
	if len(c.ServerVersion) > 100 {
		errs = append(errs, errors.New("mysql: server version is longer than 100 bytes"))
	}
	return errors.Join(errs...)
}

// minBuffered keeps the fixed parts of a COM_STMT_EXECUTE with 65,535 parameters in the buffer.
const minBuffered = 256 << 10

// withDefaults returns c with every zero field replaced by its default.
func (c Config) withDefaults() Config {
	set(&c.Logger, hclog.Logger(hclog.NewNullLogger()))
	set(&c.MaxConnections, DefaultMaxConnections)
	set(&c.Patience, newcomers.Patience)
	set(&c.MaxDials, 64)
	set(&c.Handshake, 10*time.Second)
	set(&c.IdleTimeout, 8*time.Hour)
	set(&c.ReadTimeout, time.Minute)
	set(&c.WriteTimeout, time.Minute)
	set(&c.AnswerTimeout, 24*time.Hour)
	set(&c.SweepInterval, 500*time.Millisecond)
	set(&c.MaxBufferedBytes, 1<<20)
	c.MaxBufferedBytes = max(c.MaxBufferedBytes, minBuffered)
	set(&c.MaxPacketBytes, 64<<20)
	c.MaxPacketBytes = max(c.MaxPacketBytes, c.MaxBufferedBytes)
	set(&c.MaxStateBytes, 1<<20)
	set(&c.MaxStatements, 16_382)
	set(&c.MaxLongDataBytes, 16<<20)
	c.Dialer = c.Dialer.withDefaults()
	return c
}

func (d Dialer) withDefaults() Dialer {
	set(&d.Timeout, 2*time.Second)
	return d
}

// set gives *field the default if it is zero.
func set[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}
