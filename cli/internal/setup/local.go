package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/link"
	"github.com/zerokeeper/zero/cli/internal/localproxy"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
)

// local is the record of an application's host.
type local struct {
	Accounts string `json:"accounts"`
	CA       string `json:"ca"` // of the token
	Port     int    `json:"port"`
	Linked   bool   `json:"linked,omitempty"` // the clients' default socket leads to the proxy
}

// firstProbes is how long join waits for a ready proxy to reach the servers, before it reports that it does not.
const firstProbes = 5 * time.Second

func onLoopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

func (r *record) localHTTP() string { return onLoopback(r.port("proxy-http")) }

// LocalProxyHTTP returns the HTTP address of this host's local proxy. It is empty on other hosts, and for a user who cannot read the record.
func LocalProxyHTTP() string {
	if r, err := readRecord(); err == nil && r != nil && r.Local != nil {
		return r.localHTTP()
	}
	return ""
}

// joinLocal is Join for an application's host.
func (h *host) joinLocal(ctx context.Context, address string, token *trust.Join, stored bool) (err error) {
	otherRoles := h.Roles != nil && !slices.Equal(h.Roles, []string{api.RoleProxy})
	switch {
	case otherRoles && !stored, h.Relay, h.Console != nil, h.Restored:
		err = refuse("this token gives only a local proxy: leave out --roles, --relay, --console and --restored")
	case !stored:
		err = h.surveyLocal(ctx, address, token)
	case h.Local == nil || token.Role() != api.RoleProxy || token.Hash() != h.Local.CA:
		err = refuse("this host has joined with a token of another kind or CA: run `zeroctl leave` first")
	}
	if err != nil {
		return err
	}
	text := fmt.Sprintf("Start a proxy for %s on %s and %s.", h.Local.Accounts, onLoopback(h.Local.Port), localSocket)
	steps := []step{{api.RoleProxy, text, func(ctx context.Context) error { return h.startLocal(ctx, token) }}}
	if h.Local.Linked {
		steps = append(steps, step{"socket", "Link " + defaultSocket + " to that socket, also at each boot.", linkSocket})
	}
	if err := h.carryOut(ctx, goOn, steps); err != nil || h.DryRun {
		return err
	}
	h.concludeLocal(ctx)
	return nil
}

func (h *host) surveyLocal(ctx context.Context, address string, token *trust.Join) (err error) {
	if h.IP, err = reach(ctx, address, token); err != nil {
		return err
	}
	offer, err := h.present(ctx, []string{address}, token, nil)
	if err != nil {
		return refuse("%w", err)
	}
	h.Roles, h.Keepers, h.Cluster = []string{api.RoleProxy}, offer.Keepers, offer.Cluster
	h.Local = &local{Accounts: offer.Accounts, CA: token.Hash()}
	return h.placeLocal(ctx)
}

// startLocal lets the proxy spend the token itself, and then deletes it, because it may admit further hosts.
func (h *host) startLocal(ctx context.Context, token *trust.Join) error {
	err := writeSettings(api.RoleProxy, settingsHead, []setting{
		{"name", h.Name}, {"data", dataDir(api.RoleProxy)}, {"http", h.localHTTP()}, {"keepers", h.Keepers}, {"cluster", h.Cluster},
		{"mysql", onLoopback(h.Local.Port)}, {"mysql-socket", localSocket},
	}...)
	if err = cmp.Or(err, writeJoinFile(api.RoleProxy, token.File())); err != nil {
		return err
	}
	if err := systemctl(ctx, "enable", "--now", program(api.RoleProxy)); err != nil {
		return err
	}
	err = await(ctx, patience, func() error {
		switch s, err := localproxy.Ask(ctx, h.localHTTP()); {
		case err != nil:
			return notUp(api.RoleProxy, fmt.Sprintf("has not enrolled (%v)", err))
		case !s.Ready:
			return notUp(api.RoleProxy, "is not up ("+strings.Join(s.Trouble, "; ")+")")
		default:
			h.Local.Accounts = s.Accounts // a resumed run may have had another token
			return nil
		}
	})
	if err != nil {
		return err
	}
	return os.Remove(joinFile(api.RoleProxy))
}

func (h *host) concludeLocal(ctx context.Context) {
	err := await(ctx, firstProbes, func() error {
		s, err := localproxy.Ask(ctx, h.localHTTP())
		if len(s.Trouble) > 0 {
			return errors.New(strings.Join(s.Trouble, "; "))
		}
		return err
	})
	if err != nil {
		h.result.next("The proxy is not healthy %v. `zeroctl status` checks again.", err)
	}
	socket := "the socket " + localSocket
	if h.Local.Linked {
		socket = "localhost"
	}
	h.result.next("Applications on this host log in as %s at %s or at %s.", h.Local.Accounts, onLoopback(h.Local.Port), socket)
	if !h.result.Changed {
		h.result.next("For other accounts, run `zeroctl leave` first.")
	}
}

func (h *host) leaveLocalSteps() []step {
	steps := []step{{"stop proxy", "Stop the proxy. This host's applications lose their database.", func(ctx context.Context) error {
		return errors.Join(systemctl(ctx, "disable", "--now", program(api.RoleProxy)), unlinkSocket())
	}}}
	if h.Leaving.Fleet {
		steps = append(steps, step{"revocation", "Revoke the proxy's identity.", h.revokeLocal})
	}
	return append(steps, step{"move files", "Move zero's settings and data directory to " + h.Leaving.Attic + ".", h.moveFiles})
}

// revokeLocal uses the stopped proxy's identity. The revocation may close the connection before the answer, so a refusal is a proof too.
func (h *host) revokeLocal(ctx context.Context) error {
	dir := link.TrustDir(dataDir(api.RoleProxy))
	if !exists(filepath.Join(dir, "identity.pem")) {
		return nil // it never enrolled
	}
	identity, err := trust.Open(dir)
	if err != nil {
		return err
	}
	learnt, err := link.ReadKeepers(link.KeepersFile(dataDir(api.RoleProxy)))
	if err != nil {
		return err
	}
	client, err := link.Network{Trust: identity}.Keepers(link.Caller{
		Keepers: slices.Compact(slices.Sorted(slices.Values(slices.Concat(learnt.Members, h.Keepers)))),
		Hello:   api.HelloRequest{Role: api.RoleProxy, ID: h.Name, Cluster: h.Cluster, Address: onLoopback(h.Local.Port), Incarnation: "leave"},
	})
	if err != nil {
		return err
	}
	defer client.Close()
	return await(ctx, requestTimeout, func() error {
		attempt, cancel := context.WithTimeout(ctx, newsTime)
		defer cancel()
		if err := rpc.Call(attempt, client.Query, api.HostLeave, nil, struct{}{}, nil); err != nil && !hasCode(err, api.Revoked) {
			return fmt.Errorf("%w: if the fleet is gone, or has removed this host, add --local", err)
		}
		return nil
	})
}
