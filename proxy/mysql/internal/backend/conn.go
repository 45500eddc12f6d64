package backend

import (
	"net"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/pool"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/lease"
)

// Conn is a logged-in connection to a server. One goroutine owns it at a time. Others may only
// close Net or set its deadlines, and read the fields that never change.
type Conn struct {
	link.Link

	// These never change.
	Primary       gate.Primary // the server; only Address is set for a replica
	ThreadID      uint32
	Caps          uint32 // agreed at the login
	Extended      uint32
	Opened        lease.Instant
	Version       string
	MariaDB       bool
	MySQL8        bool // MySQL 8 or later. The proxy tracks no sessions on a server that is neither
	ChecksCommits bool // before it relays the OK of a commit, the proxy checks that the server is not shutting down

	Status     uint16    // SessionFlags after the login, or after the proxy's own latest statement
	Welcome    Welcome   // of the login
	HalfClosed bool      // the sending half is closed, because the client has gone; guarded by the session's mutex
	Busy       bool      // between the first byte of a command and the last of its answer
	Expired    bool      // MySQL has refused the proxy's first statement, because the password has expired
	Asked      time.Time // when the latest plain read was sent
	Tracking   Tracking
	Values     []string         // sequences and variables that are known to have a value on this connection
	Stmts      map[uint32]*Stmt // the prepared statements that the server knows, by the proxy's id

	LoginStatus uint16 // SessionFlags before init_connect, or after Renew
	StatusKnown bool   // Begin or Renew has made Status current

	ChangedRows bool // the open transaction has changed rows, so its commit should bring a GTID

	// Recounted: a statement of the proxy's own may have replaced FOUND_ROWS(). Package state clears the flag.
	Recounted bool

	Unprepared []string // the session's statements of PREPARE that this connection has refused in a replay
	Warned     bool     // the statements of the latest RunAll have left warnings

	Slot    *Slot // in a pool, while the connection has an owner; nil: none
	Private bool  // no other session may get the connection; guarded by the session's mutex
	Unused  bool  // it was opened beforehand, and has had no owner
	reuse   reuse

	LoginSettings string // restores sql_mode and character sets as after the login; read only for a session with prepared statements
}

// Slot is a connection's place in a pool.
type Slot = pool.Slot[*Conn]

// NewConn returns the connection that Dial has opened to primary.
func NewConn(nc net.Conn, res LoginResult, primary gate.Primary, writeTimeout time.Duration) *Conn {
	return &Conn{
		Link:     link.Link{Net: nc, WriteTimeout: writeTimeout},
		Primary:  primary,
		ThreadID: res.ThreadID,
		Caps:     res.Caps,
		Extended: res.Extended,
		Opened:   lease.Now(),
		Version:  res.Greeting.Version,
		MariaDB:  IsMariaDB(res.Greeting),
		MySQL8:   IsMySQL8(res.Greeting),
		Status:   res.Status & SessionFlags,
		Welcome:  res.Welcome,
		reuse:    reuse{auth: res.auth},

		LoginStatus: res.Status & SessionFlags,
	}
}

// IsMariaDB reports whether a greeting is MariaDB's.
func IsMariaDB(g packet.Greeting) bool {
	return g.Extended != 0 || strings.Contains(g.Version, "MariaDB")
}

// IsMySQL8 reports whether a greeting is that of MySQL 8.0.23 or later.
func IsMySQL8(g packet.Greeting) bool { return g.Caps&packet.CapQueryAttributes != 0 && !IsMariaDB(g) }

// Tracks reports whether the proxy uses the server's session trackers.
func (b *Conn) Tracks() bool { return b.MariaDB || b.MySQL8 }

// Severed reports whether the connection was open when its primary was severed.
func (b *Conn) Severed(g *gate.Gate) bool {
	given, at := g.Severed()
	return at != 0 && b.Opened < at && b.Primary.Same(given)
}

// Leave closes the connection. It sends COM_QUIT first, so that the server counts no aborted connection. A busy
// connection gets no COM_QUIT, because the bytes would become part of the command.
func (b *Conn) Leave() {
	if !b.Busy {
		b.Quit()
	}
	b.Close()
}

// Close closes the connection, and frees its slot.
func (b *Conn) Close() {
	b.Link.Close()
	if b.Slot != nil {
		b.Slot.Free()
	}
}
