package upgrade

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// peer is a tunnel client that may dial one target.
type peer struct{ TunnelID, AuthCode string }

// Clients and nodes of both versions carry each other's streams, while the keepers are upgraded one by one.
func TestMixedTunnels(t *testing.T) {
	today := todaysPrograms(t)
	t.Parallel()
	old := release.Dir(today, release.Newest())
	f := fleet.ForTest(t, fleet.Options{Cost: fleet.Light, BinDir: today, Trust: api.TrustOpen, Legacy: everyRelease})
	s := &site{Stage: &stage.Stage{Fleet: f}, t: t, ctx: t.Context(), bin: t.TempDir()}
	s.install(old)
	linked := fleet.KeeperConfig{Process: fleet.Process{Path: filepath.Join(s.bin, "zerokeeper"), KillOnClose: true}}
	keepers, err := f.NewKeepers(s.ctx, linked, linked, linked)
	s.must(err)
	s.must(fleet.StartAll(s.ctx, keepers...))
	_, port, _ := strings.Cut(s.freeAddr(), ":")
	oldNode, newNode := s.nodeOf(old, "old"), s.nodeOf(today, "new", "--transfer-ports", port)
	target := newNode.HTTP()
	oldPeer := s.peerOf(old, "old-at-new", newNode, target)
	peers := []peer{oldPeer, s.peerOf(today, "new-at-new", newNode, target), s.peerOf(today, "new-at-old", oldNode, target)}
	var urls []string
	for _, from := range peers {
		for _, to := range peers {
			listen := s.freeAddr()
			s.ctl(s.reach(to, target, "transfer", "add", fmt.Sprint("t", len(urls)), "--tunnel", to.TunnelID, "--client", from.TunnelID, "--listen", listen)...)
			urls = append(urls, "http://"+listen+"/metrics")
		}
	}
	allWork := func() {
		for _, url := range urls {
			s.reaches(url, "zero_")
		}
		for _, node := range []*fleet.Proxy{oldNode, newNode} {
			s.prints(s.reach(oldPeer, target, "tunnel", "connect", oldPeer.TunnelID, "--node", node.Frames()), "200 OK")
		}
	}
	allWork()

	s.install(today)
	for _, k := range s.leaderLast() {
		s.must(k.Restart(s.ctx))
		allWork()
	}

	s.must(oldNode.Stop(s.ctx)) // two nodes on one host cannot open the same port
	s.ctl(s.reach(oldPeer, target, "transfer", "add", "port", "--tunnel", oldPeer.TunnelID, "--port", port)...)
	s.reaches("http://127.0.0.1:"+port+"/metrics", "zero_")
}

// nodeOf starts a node with the programs in dir.
func (s *site) nodeOf(dir, name string, args ...string) *fleet.Proxy {
	process := fleet.Process{Path: filepath.Join(dir, "zeroproxy"), KillOnClose: true}
	node, err := s.Fleet.StartProxy(s.ctx, fleet.ProxyConfig{Name: name, Process: process, Frames: true, Args: args})
	s.must(err)
	return node
}

// peerOf starts a tunnel client with the programs in dir, and waits until it has registered.
func (s *site) peerOf(dir, name string, node *fleet.Proxy, target string) (p peer) {
	state := filepath.Join(s.Fleet.Dir(), name, "data")
	client, err := s.Fleet.NewProc(fleet.ProcConfig{
		Name: name, Path: filepath.Join(dir, "zeroctl"), KillOnClose: true,
		Args: []string{"tunnel", "run", "--dir", state, "--node", node.Frames(), "--allow", target},
	})
	s.must(err)
	s.must(client.Start(s.ctx))
	s.eventually(name+" has registered", func() error {
		err := s.ask(&p, "tunnel", "show", "--dir", state)
		if err == nil && p.TunnelID == "" {
			err = errors.New("it has no tunnel id")
		}
		return err
	})
	return p
}

// reach completes zeroctl's arguments with a client's auth code and its target.
func (s *site) reach(to peer, target string, args ...string) []string {
	return append(args, "--auth-code-ref", s.secret("code-"+to.TunnelID, to.AuthCode), "--target", target)
}

// prints gives zeroctl an HTTP request as its input, until it succeeds with a text. The pause keeps it below a node's rate of auth codes.
func (s *site) prints(args []string, text string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.must(testkit.Poll(ctx, 2*time.Second, func(ctx context.Context) error {
		res, err := s.Fleet.ZeroctlInput(ctx, "GET /livez HTTP/1.0\r\n\r\n", args...)
		if err == nil && (res.Code != 0 || !strings.Contains(res.Stdout+res.Stderr, text)) {
			err = fmt.Errorf("zeroctl %q: want %q, got %+v", args[:2], text, res)
		}
		return err
	}))
}
