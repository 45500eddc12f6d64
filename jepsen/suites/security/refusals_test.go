package security

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

const cluster = "shop"

// gate is a closed fleet of one keeper and one proxy, beside the files of another fleet.
type gate struct {
	*testing.T
	fleet, other *fleet.Fleet
	keeper       *fleet.Keeper
	proxy        *fleet.Proxy
}

// refusal is what a caller must learn, and what the refusing side must log.
type refusal struct {
	code           api.Code
	remedy, reason string
}

func TestBadInput(t *testing.T) {
	t.Parallel()
	g := gate{T: t, fleet: newFleet(t, fleet.Options{Trust: api.TrustClosed})}
	bin, err := g.fleet.BinDir(t.Context())
	must(t, err)
	g.other = fleet.ForTest(t, fleet.Options{Trust: api.TrustClosed, BinDir: bin})
	must(t, g.other.InitTrust(t.Context()))
	keepers, err := g.fleet.StartKeepers(t.Context(), 1)
	must(t, err)
	g.keeper, g.proxy = keepers[0], g.launchProxy("p1", g.firstJoinFile(g.fleet, "zeroproxy"))
	g.enrolled("p1")

	for _, step := range []struct {
		name string
		run  func(gate)
	}{
		{"no certificate", gate.noCertificate},
		{"foreign certificate", gate.foreignCertificate},
		{"revoked certificate", gate.revokedCertificate},
		{"wrong role", gate.wrongRole},
		{"an agent orders a switch", gate.agentOrdersSwitch},
		{"a proxy claims another's name", gate.proxyClaimsName},
		{"used token", gate.usedToken},
		{"expired token", gate.expiredToken},
		{"truncated token", gate.truncatedToken},
		{"a false keeper", gate.falseKeepers},
	} {
		t.Run(step.name, func(t *testing.T) {
			g := g
			g.T = t
			step.run(g)
		})
	}
}

func (g gate) noCertificate() {
	g.keeperRefuses(refusal{api.PlainRefused, "--identity", "certificate"}, g.putAs("none"))
}

// foreignCertificate needs a caller that accepts any keeper, because zeroctl would hang up first.
func (g gate) foreignCertificate() {
	pair, err := tls.LoadX509KeyPair(g.other.IdentityFile(), g.other.IdentityFile())
	must(g.T, err)
	cfg := transport.ClientConfig{
		Hello: api.HelloRequest{Role: api.RoleOperator, ID: fleet.Operator},
		TLS:   &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true},
	}
	g.keeperRefuses(refusal{api.ForeignIdentity, "check the address", "is of the fleet"}, g.call(cfg, api.MemberList))
}

func (g gate) revokedCertificate() {
	put := g.putAs(g.issue(api.RoleOperator, "leaver"))
	must(g.T, put(g.Context()))
	g.ctl("trust", "revoke", api.RoleOperator, "leaver")
	g.keeperRefuses(refusal{api.Revoked, "needs a new token or identity file", "leaver is revoked"}, put)
}

func (g gate) wrongRole() {
	g.keeperRefuses(refusal{api.Forbidden, "use an identity of", "not for the role"}, g.putAs(g.issue(api.RoleViewer, "guest")))
	node := g.identity(api.Identity{Role: api.RoleNode, Name: "n1"})
	cfg := transport.ClientConfig{Hello: api.HelloRequest{Role: api.RoleOperator, ID: "n1"}, Dial: fleet.DialAs(node, nil)}
	g.keeperRefuses(refusal{api.Forbidden, "use an identity of that role", "cannot claim the role"}, g.call(cfg, api.MemberList))
}

func (g gate) agentOrdersSwitch() {
	const server = "127.0.0.1:1"
	agent := g.identity(api.Identity{Role: api.RoleAgent, Name: "db1", Datasource: server})
	cfg := transport.ClientConfig{Hello: api.HelloRequest{Role: api.RoleAgent, ID: "db1", Address: server, Incarnation: "1"}, Dial: fleet.DialAs(agent, nil)}
	g.keeperRefuses(refusal{api.Forbidden, "use an identity of", api.SwitchStart}, g.call(cfg, api.SwitchStart))
}

func (g gate) proxyClaimsName() {
	p2 := g.identity(api.Identity{Role: api.RoleProxy, Name: "p2", Cluster: cluster})
	hello := api.HelloRequest{Role: api.RoleProxy, ID: "p1", Cluster: cluster, Address: g.proxy.MySQL(), Incarnation: "1"}
	cfg := transport.ClientConfig{Hello: hello, Dial: fleet.DialAs(p2, nil)}
	g.keeperRefuses(refusal{api.Forbidden, "correct the setting", "is for the name"}, g.call(cfg, api.ConfigFetch))

	twin := g.launchProxy("twin", g.firstJoinFile(g.fleet, "zeroproxy"), "--name", "p1")
	g.cannotEnrol(twin, refusal{api.Conflict, "--replace", "enrolled"})
}

func (g gate) usedToken() {
	token := g.token("p3")
	first := g.launchProxy("p3", token)
	g.enrolled("p3")
	must(g.T, first.Kill())
	g.cannotEnrol(g.launchProxy("p3-again", token, "--name", "p3"), refusal{api.BadJoinToken, "zeroctl trust token", "used already"})
}

func (g gate) expiredToken() {
	token := g.token("p4", "--valid", "1s")
	expires := time.Now().Add(time.Second)
	await(g.T, func(context.Context) error {
		return expect(time.Now().After(expires.Add(time.Millisecond)), "the token is still valid")
	})
	g.cannotEnrol(g.launchProxy("p4", token), refusal{api.BadJoinToken, "zeroctl trust token", "expired"})
}

// truncatedToken is refused by the daemon itself, which enrols once the file is whole.
func (g gate) truncatedToken() {
	file := g.token("p5")
	whole, err := os.ReadFile(file)
	must(g.T, err)
	must(g.T, os.WriteFile(file, whole[:len(whole)-10], 0o600))
	p := g.launchProxy("p5", file)
	g.logs(p.Proc, codeIn(api.BadJoinToken), "truncated", "copy it again")
	must(g.T, os.WriteFile(file, whole, 0o600))
	g.enrolled("p5")
	must(g.T, p.Kill())
}

// falseKeepers puts others at the keeper's address. There the callers refuse.
func (g gate) falseKeepers() {
	must(g.T, errors.Join(g.proxy.Kill(), g.keeper.Stop(g.Context())))
	callersRefuse := func(want refusal) {
		g.Helper()
		want.check(g.T, g.putAs(g.fleet.IdentityFile())(g.Context()))
		from := g.logSize(g.proxy.Proc)
		must(g.T, g.proxy.Start(g.Context()))
		await(g.T, func(context.Context) error { return logged(g.proxy.Proc, from, codeIn(want.code), want.reason) })
		must(g.T, g.proxy.Kill()) // one process logs one refusal of an address in a minute
	}

	foreign := g.startImpostor("foreign", "--join-file", g.firstJoinFile(g.other, "zerokeeper"))
	callersRefuse(refusal{api.ForeignIdentity, "check the address", "is of the fleet"})
	must(g.T, foreign.Kill())

	stop := g.serveAs(g.identity(api.Identity{Role: api.RoleProxy, Name: "stolen", Cluster: cluster}))
	callersRefuse(refusal{api.Forbidden, "check the address", "should have the role keeper"})
	stop()

	g.startImpostor("plain")
	callersRefuse(refusal{api.PlainRefused, "join file", "TLS"})
	var list api.ProxyListAnswer
	must(g.T, json.Unmarshal([]byte(g.ctl("--identity", "none", "-o", "json", "proxy", "list")), &list))
	sections := g.ctl("--identity", "none", "section", "list")
	must(g.T, expect(len(list.Proxies) == 0 && !strings.Contains(sections, "refused"), "a caller fell back to plain: %+v, %s", list, sections))
}

// check fails unless the error has the code and the remedy.
func (r refusal) check(t *testing.T, err error) {
	t.Helper()
	code, _ := api.CodeOf(err)
	must(t, expect(code == r.code && strings.Contains(fmt.Sprint(err), r.remedy), "the caller got code %d: %v\nwant code %d and %q", code, err, r.code, r.remedy))
}

// keeperRefuses repeats a call until the keeper has logged the reason, because the keeper limits such lines.
func (g gate) keeperRefuses(want refusal, call func(context.Context) error) {
	g.Helper()
	from := g.logSize(g.keeper.Proc)
	await(g.T, func(context.Context) error {
		want.check(g.T, call(g.Context()))
		return logged(g.keeper.Proc, from, "WARN", want.reason)
	})
}

// cannotEnrol waits until both sides have logged the refusal of a proxy, and ends that proxy.
func (g gate) cannotEnrol(p *fleet.Proxy, want refusal) {
	g.Helper()
	g.logs(p.Proc, codeIn(want.code), want.remedy)
	g.logs(g.keeper.Proc, "WARN", want.reason)
	must(g.T, p.Kill())
}

// codeIn is a code as the text of an error has it.
func codeIn(code api.Code) string { return fmt.Sprintf("(%d)", code) }

func (g gate) logs(p *fleet.Proc, parts ...string) {
	g.Helper()
	await(g.T, func(context.Context) error { return logged(p, 0, parts...) })
}

// logged looks for one line with all the parts, from an offset of the log.
func logged(p *fleet.Proc, from int64, parts ...string) error {
	text, err := os.ReadFile(p.LogPath())
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(text[from:])) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			return nil
		}
	}
	return fmt.Errorf("%s has logged no line with %q:\n%s", p.Name(), parts, p.LogTail(5))
}

func (g gate) logSize(p *fleet.Proc) int64 {
	info, err := os.Stat(p.LogPath())
	must(g.T, err)
	return info.Size()
}

func (g gate) ctl(args ...string) string {
	g.Helper()
	out, err := g.fleet.Ctl(g.Context(), args...)
	must(g.T, err)
	return out
}

// putAs returns a write by zeroctl with an identity file. Its error is the one that zeroctl prints.
func (g gate) putAs(identity string) func(context.Context) error {
	return func(ctx context.Context) error {
		result, err := g.fleet.Zeroctl(ctx, "--identity", identity, "-o", "json", "section", "put", "refused", "note", "x")
		if err != nil || result.Code == 0 {
			return err
		}
		var answer struct{ Error api.Error }
		if err := json.Unmarshal([]byte(result.Stdout), &answer); err != nil {
			return fmt.Errorf("zeroctl: %+v: %w", result, err)
		}
		return api.Errorf(answer.Error.Code, "%s", result.Stdout)
	}
}

// call returns a request to the keeper, on a new connection each time.
func (g gate) call(cfg transport.ClientConfig, request string) func(context.Context) error {
	cfg.Endpoints, cfg.DialTimeout = []string{g.keeper.Addr()}, patience
	return func(ctx context.Context) error {
		client, err := transport.NewClient(cfg)
		if err != nil {
			return err
		}
		_, err = client.CallAt(ctx, g.keeper.Addr(), request, nil, []byte("{}"))
		return errors.Join(err, client.Close())
	}
}

func (g gate) identity(id api.Identity) *trust.Holder {
	holder, err := g.fleet.Identity(id)
	must(g.T, err)
	return holder
}

func (g gate) issue(role, name string) (file string) {
	file = filepath.Join(g.fleet.Dir(), name+".pem")
	g.ctl("trust", "issue", role, name, "--out", file)
	return file
}

func (g gate) token(proxy string, flags ...string) (file string) {
	file = filepath.Join(g.fleet.Dir(), proxy+".join")
	must(g.T, g.fleet.Token(g.Context(), file, api.RoleProxy, proxy, flags...))
	return file
}

func (g gate) firstJoinFile(f *fleet.Fleet, program string) string {
	file, err := f.FirstJoinFile(g.Context(), program)
	must(g.T, err)
	return file
}

func (g gate) launchProxy(name, joinFile string, args ...string) *fleet.Proxy {
	p, err := g.fleet.StartProxy(g.Context(), fleet.ProxyConfig{
		Name: name, Cluster: cluster, NotReady: true, Process: fleet.Process{NoJoinFile: true, KillOnClose: true}, Args: append(args, "--join-file", joinFile),
	})
	must(g.T, err)
	return p
}

// enrolled waits until the keeper has certified a proxy.
func (g gate) enrolled(name string) {
	g.Helper()
	await(g.T, func(context.Context) error {
		var status api.TrustStatusAnswer
		must(g.T, json.Unmarshal([]byte(g.ctl("-o", "json", "trust", "status")), &status))
		return expect(slices.ContainsFunc(status.Identities, func(e api.Enrolment) bool { return e.Name == name }), "%s has not enrolled", name)
	})
}

// startImpostor starts a keeper of another group at the keeper's address.
func (g gate) startImpostor(name string, args ...string) *fleet.Proc {
	bin, err := g.fleet.BinDir(g.Context())
	must(g.T, err)
	p, err := g.fleet.NewProc(fleet.ProcConfig{
		Name: name, Path: filepath.Join(bin, "zerokeeper"), KillOnClose: true,
		Args:  append(args, "--name", "k1", "--data", "data", "--listen", g.keeper.Addr(), "--http", g.keeper.HTTP(), "--bootstrap-expect", "1"),
		Ready: func(ctx context.Context) error { return g.keeper.Probe(ctx, "/readyz") },
	})
	must(g.T, err)
	must(g.T, p.Start(g.Context()))
	return p
}

// serveAs answers handshakes at the keeper's address. No caller may go on with such a server.
func (g gate) serveAs(holder *trust.Holder) (stop func()) {
	listener, err := net.Listen("tcp", g.keeper.Addr())
	must(g.T, err)
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer conn.Close()
				if tls.Server(conn, holder.ServerTLS()).HandshakeContext(g.Context()) == nil {
					g.Error("a caller has finished its handshake with a proxy that poses as a keeper")
				}
			})
		}
	})
	stop = sync.OnceFunc(func() {
		must(g.T, listener.Close())
		serving.Wait()
	})
	g.Cleanup(stop)
	return stop
}
