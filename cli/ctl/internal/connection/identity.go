package connection

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

const (
	// NoIdentity is the value of --identity that presents no certificate.
	NoIdentity = "none"
	// UnusedSuffix names the mark that "trust init" leaves beside the identity. It goes when the keepers first prove themselves.
	UnusedSuffix = ".unused"
)

// IdentityFile returns the path of the identity, which need not exist.
func (c *Conn) IdentityFile() (string, error) {
	switch c.Identity {
	case NoIdentity:
		return "", exit.Usagef("--identity %s: this command needs a file", NoIdentity)
	case "":
	default:
		return c.Identity, nil
	}
	if dir, _ := c.lookupEnv("XDG_CONFIG_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "zero", "identity.pem"), nil
	}
	if home, _ := c.lookupEnv(terminal.HomeVariable); home != "" {
		return filepath.Join(home, ".config", "zero", "identity.pem"), nil
	}
	return "", exit.Usagef("%s is not set, so the identity has no default place: give --identity", terminal.HomeVariable)
}

// LoadIdentity reads the identity. The holder is nil for --identity none, and if the default place has no file.
func (c *Conn) LoadIdentity() (holder *trust.Holder, path string, err error) {
	if path, err = c.IdentityFile(); err != nil {
		return nil, "", nil
	}
	// A script may run with another user's HOME, where it cannot even look.
	if _, err := os.Lstat(path); err != nil && c.Identity == "" {
		return nil, "", nil
	}
	if holder, err = trust.Follow(path); err != nil {
		return nil, "", exit.BadInputf("the identity cannot be used: %w; name another with --identity, or call a fleet without mTLS with --identity %s", err, NoIdentity)
	}
	if id, _ := holder.Identity(); !slices.Contains(CallerRoles, id.Role) {
		return nil, "", exit.BadInputf("%s is the identity of %s %s: zeroctl needs that of an operator, a viewer or a client", path, id.Role, id.Name)
	}
	return holder, path, nil
}

// Identify gives the network the identity that zeroctl presents.
func (c *Conn) Identify() error {
	holder, path, err := c.LoadIdentity()
	if holder == nil {
		return err
	}
	c.warnOfExpiry(holder)
	if _, err := os.Stat(path + UnusedSuffix); err == nil {
		var proved bool
		if proved, c.plainKeepers = probeKeepers(holder, c.Endpoints); len(c.plainKeepers) > 0 {
			c.printer.Warn("calling without TLS, because zerokeeper.join is not in use yet on %s", strings.Join(c.plainKeepers, ", "))
			return nil
		}
		if proved {
			if err := os.Remove(path + UnusedSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
				c.printer.Warn("%v: make its directory writable, because that file lets zeroctl fall back to plain", err)
			}
		}
	}
	c.network.Trust = holder
	return nil
}

func (c *Conn) warnOfExpiry(holder *trust.Holder) {
	id, _ := holder.Identity()
	alarm, now := holder.Alarm(), c.now()
	if !alarm.Due(now) || !holder.Expires().After(now) {
		return // the keepers' clock decides whether it has expired, and their refusal says so
	}
	remedy := `run "zeroctl trust renew"`
	if !holder.SignedByKeepers() {
		remedy = "have your PKI issue a new one"
	}
	c.printer.Warn("the identity of %s %s expires at %s: %s", id.Role, id.Name, text.Minute(alarm.Expires), remedy)
}

// probeKeepers reports whether a keeper proves that it is of the holder's fleet, and lists the keepers that turn TLS down.
// A silent or foreign keeper counts as neither.
func probeKeepers(holder *trust.Holder, keepers []string) (proved bool, plain []string) {
	ctx, cancel := context.WithTimeout(context.Background(), NodeTimeout)
	defer cancel()
	var (
		mu     sync.Mutex
		asking sync.WaitGroup
	)
	for _, address := range keepers {
		asking.Go(func() {
			conn, err := link.Network{Trust: holder}.DialAs(ctx, address, api.RoleKeeper)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				proved = true
				_ = conn.Close() // the handshake was all
			} else if errors.Is(err, link.ErrNoTLS) {
				plain = append(plain, address)
			}
		})
	}
	asking.Wait()
	slices.Sort(plain)
	return proved, plain
}

// refusesIdentity reports whether zeroctl and a keeper do not accept each other's certificate, or lack of one.
func refusesIdentity(err error) bool {
	if errors.Is(err, link.ErrNoTLS) {
		return true
	}
	switch code, _ := api.CodeOf(err); code {
	case api.ForeignIdentity, api.Revoked, api.IdentityExpired, api.PlainRefused, api.Unauthenticated, api.Forbidden:
		return true
	}
	return false
}

// Introduce presents zeroctl to the keepers, in the role of its certificate.
func Introduce(n link.Network, keepers []string) link.Caller {
	hello := api.HelloRequest{Role: api.RoleOperator, ID: terminal.Operator()}
	if id, ok := n.Trust.Identity(); ok {
		hello.Role, hello.ID = id.Role, id.Name
	}
	return link.Caller{Keepers: keepers, Hello: hello}
}

// CallerRoles are the roles in which zeroctl can call. They get their certificates from an operator.
var CallerRoles = []string{api.RoleOperator, api.RoleViewer, api.RoleClient}

// NeedIdentity refuses a command that changes the trust, unless zeroctl presents a certificate.
func (c *Conn) NeedIdentity() error {
	if _, err := c.Connect(); err != nil {
		return err
	}
	switch {
	case len(c.plainKeepers) > 0:
		return api.Errorf(api.PlainRefused, "this command needs TLS: upgrade the keepers at %s, and copy zerokeeper.join into their /etc/zero",
			strings.Join(c.plainKeepers, ", "))
	case c.network.Trust == nil:
		return api.Errorf(api.PlainRefused, `this command needs an operator's identity: give --identity; a fleet without one begins with "zeroctl trust init"`)
	}
	return nil
}
