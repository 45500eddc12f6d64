package ctl

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

const (
	// noIdentity is the value of --identity that presents no certificate.
	noIdentity = "none"
	// unusedSuffix names the mark that "trust init" leaves beside the identity. It goes when the keepers first prove themselves.
	unusedSuffix = ".unused"
)

// identityFile returns the path of the identity, which need not exist.
func (a *app) identityFile() (string, error) {
	switch a.identity {
	case noIdentity:
		return "", usage("--identity %s: this command needs a file", noIdentity)
	case "":
	default:
		return a.identity, nil
	}
	if dir, _ := a.streams.LookupEnv("XDG_CONFIG_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "zero", "identity.pem"), nil
	}
	if home, _ := a.streams.LookupEnv(homeVariable); home != "" {
		return filepath.Join(home, ".config", "zero", "identity.pem"), nil
	}
	return "", usage("%s is not set, so the identity has no default place: give --identity", homeVariable)
}

// loadIdentity reads the identity. The holder is nil for --identity none, and if the default place has no file.
func (a *app) loadIdentity() (holder *trust.Holder, path string, err error) {
	if path, err = a.identityFile(); err != nil {
		return nil, "", nil
	}
	// A script may run with another user's HOME, where it cannot even look.
	if _, err := os.Lstat(path); err != nil && a.identity == "" {
		return nil, "", nil
	}
	if holder, err = trust.Follow(path); err != nil {
		return nil, "", badInput("the identity cannot be used: %w; name another with --identity, or call a fleet without mTLS with --identity %s", err, noIdentity)
	}
	if id, _ := holder.Identity(); !slices.Contains(callerRoles, id.Role) {
		return nil, "", badInput("%s is the identity of %s %s: zeroctl needs that of an operator, a viewer or a client", path, id.Role, id.Name)
	}
	return holder, path, nil
}

// identify gives the network the identity that zeroctl presents.
func (a *app) identify() error {
	holder, path, err := a.loadIdentity()
	if holder == nil {
		return err
	}
	a.warnOfExpiry(holder)
	if _, err := os.Stat(path + unusedSuffix); err == nil {
		var proved bool
		if proved, a.plainKeepers = probeKeepers(holder, a.keepers); len(a.plainKeepers) > 0 {
			a.warn("calling without TLS, because zerokeeper.join is not in use yet on %s", strings.Join(a.plainKeepers, ", "))
			return nil
		}
		if proved {
			if err := os.Remove(path + unusedSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
				a.warn("%v: make its directory writable, because that file lets zeroctl fall back to plain", err)
			}
		}
	}
	a.network.Trust = holder
	return nil
}

func (a *app) warnOfExpiry(holder *trust.Holder) {
	id, _ := holder.Identity()
	alarm, now := holder.Alarm(), a.deps.Now()
	if !alarm.Due(now) || !holder.Expires().After(now) {
		return // the keepers' clock decides whether it has expired, and their refusal says so
	}
	remedy := `run "zeroctl trust renew"`
	if !holder.SignedByKeepers() {
		remedy = "have your PKI issue a new one"
	}
	a.warn("the identity of %s %s expires at %s: %s", id.Role, id.Name, minute(alarm.Expires), remedy)
}

// warn prints a warning on stderr, in either output format.
func (a *app) warn(format string, args ...any) {
	fmt.Fprintln(a.streams.Err, "zeroctl: warning:", printable(fmt.Sprintf(format, args...), false))
}

// probeKeepers reports whether a keeper proves that it is of the holder's fleet, and lists the keepers that turn TLS down.
// A silent or foreign keeper counts as neither.
func probeKeepers(holder *trust.Holder, keepers []string) (proved bool, plain []string) {
	ctx, cancel := context.WithTimeout(context.Background(), nodeTimeout)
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

// introduce presents zeroctl to the keepers, in the role of its certificate.
func introduce(n link.Network, keepers []string) link.Caller {
	hello := api.HelloRequest{Role: api.RoleOperator, ID: Operator()}
	if id, ok := n.Trust.Identity(); ok {
		hello.Role, hello.ID = id.Role, id.Name
	}
	return link.Caller{Keepers: keepers, Hello: hello}
}
