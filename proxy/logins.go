package proxy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/host"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// loginPause is the pause between probes of the replicas.
	loginPause = 2 * time.Second
	// codeHostBlocked is the error of a server that blocks this host.
	codeHostBlocked = 1129
	// maxLoginError bounds each datasource's error in a heartbeat, in bytes.
	maxLoginError = 300
)

// lookAround probes the group's replicas until ctx ends. The proxy votes only for a candidate that
// accepts its login.
func (pr *prober) lookAround(ctx context.Context) {
	for {
		current, _, _ := pr.group.gate.Current()
		found := map[string]string{}
		for _, address := range pr.group.addresses() {
			if address == current.Address {
				continue // run probes it
			}
			attempt, cancel := context.WithTimeout(ctx, probeFloor)
			err := pr.probe(attempt, address)
			cancel()
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				found[address] = because(err)
			}
		}
		pr.noteLogins(found)
		if !wait.Sleep(ctx, loginPause) {
			return
		}
	}
}

// because returns a short reason for a failed login. The caller reports the address.
func because(err error) string {
	if said, ok := errors.AsType[*mysql.MySQLError](err); ok {
		err = said
		if said.Code == codeHostBlocked {
			return host.Blocked
		}
	}
	if text := host.Unresolved(err); text != "" {
		return clip.Head(text, maxLoginError)
	}
	return clip.Head(err.Error(), maxLoginError)
}

// anotherServerError: on this host, a datasource's name resolves to a server other than the
// agent's.
type anotherServerError struct{ address, is, want string }

func (e *anotherServerError) Error() string {
	return fmt.Sprintf("another server answers there at %s, with server_id %s instead of %s: see to DNS or /etc/hosts on that host", e.address, e.is, e.want)
}

// recognise fails if serverID differs from the id that the address's agent reported. An unknown id
// on either side passes.
func (g *group) recognise(address, serverID string) error {
	known := g.members.Load()
	if known == nil {
		return nil
	}
	for _, m := range *known {
		if m.Address == address && m.ServerID != "" && serverID != "" && m.ServerID != serverID {
			return &anotherServerError{address, serverID, m.ServerID}
		}
	}
	return nil
}

// noteLogins records the failed logins, and logs each new failure once.
func (pr *prober) noteLogins(found map[string]string) {
	pr.mu.Lock()
	before := pr.others
	pr.others = found
	pr.mu.Unlock()
	for _, address := range slices.Sorted(maps.Keys(found)) {
		if before[address] == "" {
			pr.group.log.Warn("no login to this datasource: this proxy votes for no failover to it", "datasource", address, "error", found[address])
		}
	}
}

// noLogin returns the login errors of the probe account, by datasource. A primary that does not
// answer is omitted, because it counts as a failed probe.
func (pr *prober) noLogin() map[string]string {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	found := maps.Clone(pr.others)
	if pr.refusal != "" {
		if found == nil {
			found = map[string]string{}
		}
		found[pr.result.Address] = pr.refusal
	} else {
		delete(found, pr.result.Address) // the datasource has become the primary since
	}
	return found
}

// addresses are those of the live configuration, by index.
func (g *group) addresses() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.write)
}
