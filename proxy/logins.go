package proxy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/host"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// loginPause is the pause between probes of the replicas.
	loginPause = 2 * time.Second
	// absentPause is the least time between the starts of two probes of a replica that does not answer.
	absentPause = 250 * time.Millisecond
	// codeHostBlocked is the error of a server that blocks this host.
	codeHostBlocked = 1129
	// maxLoginError bounds each datasource's error in a heartbeat, in bytes.
	maxLoginError = 300
)

// lookAround probes the group's replicas until ctx ends. The proxy votes only for a candidate that
// accepts its login.
func (pr *prober) lookAround(ctx context.Context) {
	var watching sync.WaitGroup
	defer watching.Wait()
	var watched sync.Map // by address
	for {
		for _, address := range pr.group.addresses() {
			if _, running := watched.LoadOrStore(address, true); !running {
				watching.Go(func() {
					defer watched.Delete(address)
					pr.watchReplica(ctx, address)
				})
			}
		}
		if !wait.Sleep(ctx, loginPause) {
			return
		}
	}
}

// watchReplica probes one server for as long as it is a replica of the group, so that a silent one delays no other.
func (pr *prober) watchReplica(ctx context.Context, address string) {
	defer pr.noteLogin(address, nil)
	probes := pr.series()
	defer probes.close()
	for {
		current, _, _ := pr.group.gate.Current()
		if address == current.Address || !slices.Contains(pr.group.addresses(), address) {
			return
		}
		sent := time.Now()
		attempt, cancel := context.WithTimeout(ctx, probeFloor+pr.group.loginTime(address))
		err := probes.probe(attempt, address)
		cancel()
		if ctx.Err() != nil {
			return
		}
		pr.noteLogin(address, err)
		pause := loginPause
		if mayBeGap(err) {
			pause = absentPause - time.Since(sent)
		}
		if !probes.sleep(ctx, pause) {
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

// noteLogin records the result of a login to a replica, and logs a new failure once. It reports whether the outcome has changed.
func (pr *prober) noteLogin(address string, err error) (changed bool) {
	pr.mu.Lock()
	known := pr.others[address] != ""
	delete(pr.others, address)
	if err != nil {
		pr.others[address] = because(err)
	}
	pr.mu.Unlock()
	if err != nil && !known {
		pr.group.log.Warn("no login to this server: this proxy votes for no failover to it", "datasource", address, "error", because(err))
	}
	return known != (err != nil)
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
