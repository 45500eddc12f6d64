package mysql

import (
	"context"
	"errors"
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
func (srv *Server) admitClear(ctx context.Context, b *backend.Conn, login backend.Login) error {
	account := serverAccount{b.Primary.Address, login.User, login.Origin.Addr()}
	if !login.ClearClient || srv.clear.has(account) {
		return nil
	}
	var demand string
	err := during(ctx, b, func() (err error) {
		demand, err = demandOfTLS(b, srv.cfg.Dialer.Timeout)
		return err
	})
	e, said := errors.AsType[*packet.Error](err)
	switch {
	case said && e.Code == codeMustChangePassword: // the session can do nothing else
		return nil
	case err != nil:
		return err
	case demand != "":
		return packet.Errorf(packet.CodeAccessDenied, "28000", "Access denied for user '%s': this user must connect with TLS (%s)", login.User, demand)
	}
	srv.clear.add(account)
	return nil
}

// codeMustChangePassword is ER_MUST_CHANGE_PASSWORD.
const codeMustChangePassword = 1820

var (
	quotedText    = regexp.MustCompile("(?s)`[^`]*`|" + `"[^"]*"|'(?:[^'\\]|\\.)*'`)
	requireClause = regexp.MustCompile(`\bREQUIRE (?:SSL|CIPHER)\b`) // the others need a client certificate, which a proxy lacks
)

// demandOfTLS names what makes the connection's account need TLS, or returns "". The statements need no privilege.
func demandOfTLS(b *backend.Conn, timeout time.Duration) (string, error) {
	row, err := b.QueryRow("SHOW CREATE USER CURRENT_USER()", 1, timeout)
	if err == nil && !b.MariaDB { // without autocommit, MySQL has begun a transaction
		status := b.Status
		err = b.Exec("COMMIT AND NO CHAIN NO RELEASE", timeout)
		b.Status = status
	}
	if err != nil {
		return "", err
	}
	if clause := requireClause.Find(quotedText.ReplaceAll(row[0], nil)); clause != nil {
		return string(clause), nil
	}
	row, err = b.QueryRow("SELECT @@global.require_secure_transport+0 LIMIT 1", 1, timeout)
	if err != nil || string(row[0]) == "0" {
		return "", err
	}
	return "require_secure_transport", nil
}
