package mysql

import (
	"cmp"
	"net/netip"
	"regexp"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// clearFor is how long a server's word counts that an account needs no TLS.
const clearFor = time.Second

// clearAccounts remembers the accounts that take clients without TLS, so that a busy one costs no query at each login.
type clearAccounts struct {
	mu    sync.Mutex
	since time.Time
	known map[serverAccount]bool
}

type serverAccount struct {
	server, user string
	origin       netip.Addr
}

func (c *clearAccounts) has(a serverAccount) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.known[a] && time.Since(c.since) < clearFor
}

func (c *clearAccounts) add(a serverAccount) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.since) >= clearFor {
		c.known, c.since = map[serverAccount]bool{}, time.Now()
	}
	c.known[a] = true
}

// admitClear refuses a client without TLS whom the server has let in only because the proxy's own connection has TLS.
func (srv *Server) admitClear(batch *backend.Batch, login backend.Login) {
	account := serverAccount{batch.Conn.Primary.Address, login.User, login.Origin.Addr()}
	if !login.ClearClient || srv.clear.has(account) {
		return
	}
	askDemandOfTLS(batch, func(demand string, refusal error) error {
		switch {
		case demand != "":
			return packet.Errorf(packet.CodeAccessDenied, "28000", "Access denied for user '%s': this user must connect with TLS (%s)", login.User, demand)
		case codeOf(refusal) == codeMustChangePassword: // the session can do nothing else
			return nil
		case refusal == nil:
			srv.clear.add(account)
		}
		return refusal
	})
}

// codeMustChangePassword is ER_MUST_CHANGE_PASSWORD.
const codeMustChangePassword = 1820

var (
	quotedText    = regexp.MustCompile("(?s)`[^`]*`|" + `"[^"]*"|'(?:[^'\\]|\\.)*'`)
	requireClause = regexp.MustCompile(`\bREQUIRE (?:SSL|CIPHER)\b`) // the others need a client certificate, which a proxy lacks
)

// askDemandOfTLS tells answered what makes the connection's account need TLS, or "", and the first refusal of a question.
// The statements need no privilege.
func askDemandOfTLS(batch *backend.Batch, answered func(demand string, refusal error) error) {
	var demand string
	var first error
	batch.Query("SHOW CREATE USER CURRENT_USER()", 1, func(rows [][][]byte, refusal error) error {
		row, refusal := backend.OnlyRow(rows, refusal)
		if refusal == nil {
			demand = string(requireClause.Find(quotedText.ReplaceAll(row[0], nil)))
		}
		first = refusal
		return nil
	})
	if !batch.Conn.MariaDB { // without autocommit, MySQL has begun a transaction
		batch.Exec("COMMIT AND NO CHAIN NO RELEASE", func(refusal error) error {
			first = cmp.Or(first, refusal)
			return nil
		})
	}
	batch.Query("SELECT @@global.require_secure_transport+0 LIMIT 1", 1, func(rows [][][]byte, refusal error) error {
		row, refusal := backend.OnlyRow(rows, refusal)
		if refusal == nil && string(row[0]) != "0" {
			demand = cmp.Or(demand, "require_secure_transport")
		}
		return answered(demand, cmp.Or(first, refusal))
	})
}
