package link

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for !holds() {
		if !wait.Sleep(ctx, 5*time.Millisecond) {
			t.Fatalf("still waiting for %s", what)
		}
	}
}

func wantCode(t *testing.T, err error, want api.Code, remedy string) {
	t.Helper()
	if code, _ := api.CodeOf(err); code != want || !strings.Contains(err.Error(), remedy) || errors.Is(err, transport.ErrNoKeeper) {
		t.Errorf("got code %d: %v; want code %d and %q", code, err, want, remedy)
	}
}

// journal is a log that a test can search.
type journal struct {
	mu   sync.Mutex
	text strings.Builder
}

func (j *journal) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(p)
}

func (j *journal) logger() hclog.Logger { return hclog.New(&hclog.LoggerOptions{Output: j}) }

func (j *journal) await(t *testing.T, text string) {
	t.Helper()
	eventually(t, "the log to say "+text, func() bool {
		j.mu.Lock()
		defer j.mu.Unlock()
		return strings.Contains(j.text.String(), text)
	})
}

// fakeKeeper is a port that signs enrolments. Its request Who answers with the caller's proved
// name, and Slow does so after release is closed.
type fakeKeeper struct {
	Network
	ca      *trust.Authority
	address string
	raft    net.Listener
	log     journal
	slow    chan struct{} // gets a value when Slow has begun
	release chan struct{}
}

// refusedName is the proxy whose token counts as used.
const refusedName = "late"

func startKeeper(t *testing.T, ca *trust.Authority, holder *trust.Holder) *fakeKeeper {
	k := &fakeKeeper{Network: Network{Trust: holder}, ca: ca, slow: make(chan struct{}, 1), release: make(chan struct{})}
	port := must(k.Listen(t.Context(), "127.0.0.1:0", 0, k.log.logger()))
	k.address, k.raft = port.Addr().String(), port.Raft()
	server := must(port.Frames(transport.ServerConfig{
		Invoker: wire.Config{Handler: k.handle},
		Hello: func(_ context.Context, caller wire.Principal, _ *wire.Request) (wire.Principal, *wire.Response, error) {
			return caller, nil, nil
		},
	}))
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, serve := range []func(context.Context) error{port.Serve, server.Run} {
		running.Go(func() {
			if err := serve(t.Context()); err != nil && t.Context().Err() == nil {
				t.Error(err)
			}
		})
	}
	return k
}

// newKeeper starts the keeper of a new fleet in that mode.
func newKeeper(t *testing.T, mode api.TrustMode) *fakeKeeper {
	ca := must(trust.NewAuthority(""))
	k := startKeeper(t, ca, must(ca.Issue(api.Identity{Role: api.RoleKeeper, Name: "k1"})))
	k.change(t, func(r *api.Roster) { r.Mode = mode })
	return k
}

func (k *fakeKeeper) handle(ctx context.Context, req *wire.Request) (*wire.Response, error) {
	switch req.Name {
	case api.TrustEnrol:
		var body api.EnrolRequest
		if err := json.Unmarshal(req.Body, &body); err != nil {
			return nil, err
		}
		if body.Claim.Name == refusedName {
			return nil, api.Errorf(api.BadJoinToken, "the token was used")
		}
		key, _, err := trust.ParseRequest(body.Request)
		if err != nil {
			return nil, err
		}
		return &wire.Response{Data: must(json.Marshal(api.EnrolAnswer{Certificate: must(k.ca.Sign(body.Claim, key)), Roster: k.Trust.Roster()}))}, nil
	case api.TrustSync:
		var body api.SyncRequest
		if err := json.Unmarshal(req.Body, &body); err != nil {
			return nil, err
		}
		err := k.await(ctx, func() (bool, error) { return k.Trust.Roster().Version > body.Holds.Version, nil })
		return &wire.Response{Data: must(json.Marshal(api.SyncAnswer{Roster: new(k.Trust.Roster())}))}, err
	case "Slow":
		k.slow <- struct{}{}
		select {
		case <-k.release:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	if id := wire.PrincipalFrom(ctx).Identity; id != nil {
		return &wire.Response{Data: []byte(id.Name)}, nil
	}
	return &wire.Response{Data: []byte("plain")}, nil
}

// change gives the keeper the next roster.
func (k *fakeKeeper) change(t *testing.T, edit func(*api.Roster)) {
	r := k.Trust.Roster()
	r.Version++
	edit(&r)
	if err := k.Trust.SetRoster(r); err != nil {
		t.Fatal(err)
	}
}

func (k *fakeKeeper) revoke(t *testing.T, h *trust.Holder) {
	id, _ := h.Identity()
	k.change(t, func(r *api.Roster) { r.Revoked = append([]string{id.Key}, r.Revoked...) })
}

func (k *fakeKeeper) as(role, name string) Network {
	return Network{Trust: must(k.ca.Issue(api.Identity{Role: role, Name: name, Cluster: map[string]string{api.RoleProxy: "shop"}[role]}))}
}

var (
	ann = api.HelloRequest{Role: api.RoleOperator, ID: "ann"}
	p1  = api.HelloRequest{Role: api.RoleProxy, ID: "p1", Cluster: "shop"}
)

func who(ctx context.Context, client *transport.Client) (string, error) {
	resp, err := client.Query(ctx, "Who", nil, nil)
	if err != nil {
		return "", err
	}
	return string(resp.Data), nil
}

// patient returns a client of the keepers that a busy machine cannot make give up a connection.
func patient(n Network, c Caller) *transport.Client {
	cfg := n.config(c)
	cfg.DialTimeout, cfg.BackoffMax, cfg.Invoker.PingTimeout = time.Minute, 20*time.Millisecond, time.Minute
	return must(transport.NewClient(cfg))
}

func ask(t *testing.T, n Network, hello api.HelloRequest, addresses ...string) (string, error) {
	client := patient(n, Caller{Keepers: addresses, Hello: hello})
	defer client.Close()
	return who(t.Context(), client)
}

// linked runs a command connection.
func linked(t *testing.T, n Network, k *fakeKeeper, log hclog.Logger) *transport.Client {
	client := patient(n, Caller{Keepers: []string{k.address}, Hello: p1, Logger: log})
	var running sync.WaitGroup
	running.Go(func() { _ = client.Run(t.Context()) }) // it ends with the test
	t.Cleanup(running.Wait)
	return client
}

// daemon is a proxy's network with its files.
type daemon struct {
	Network
	data, joinFile string
	log            journal
}

func newDaemon(t *testing.T, used bool) *daemon {
	dir := t.TempDir()
	d := &daemon{data: filepath.Join(dir, "data"), joinFile: filepath.Join(dir, "zeroproxy.join")}
	if used {
		d.use(t)
	}
	return d
}

// use fills the data directory.
func (d *daemon) use(t *testing.T) {
	if err := os.MkdirAll(filepath.Join(d.data, "state"), 0o700); err != nil {
		t.Fatal(err)
	}
}

func (d *daemon) give(t *testing.T, content []byte) {
	if err := errors.Join(os.WriteFile(d.joinFile+".new", content, 0o600), os.Rename(d.joinFile+".new", d.joinFile)); err != nil {
		t.Fatal(err)
	}
}

func (d *daemon) open(t *testing.T, claim api.Identity) {
	d.Network = Network{sources: sources{joinFile: d.joinFile}}
	if err := d.OpenTrust(d.data, claim, d.log.logger()); err != nil {
		t.Fatal(err)
	}
}

func (d *daemon) start(t *testing.T, k *fakeKeeper, name string) (stop func()) {
	d.open(t, api.Identity{Role: api.RoleProxy, Name: name, Cluster: "shop"})
	stop = sync.OnceFunc(must(d.KeepTrust(t.Context(), Caller{Keepers: []string{k.address}, Hello: p1})))
	t.Cleanup(stop)
	return stop
}

func (k *fakeKeeper) token(role string) []byte { return trust.NewToken(k.ca.Hash(), role).File() }
