package e2e

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

// TestReload replaces the only proxy of a fleet again and again. Its clients see no error, and the servers have each row.
func TestReload(t *testing.T) {
	fleet.Variant(t, "TestFleet")
	t.Parallel()
	ctx, dir := limit(t, 5*time.Minute), t.TempDir()
	settings, socket := filepath.Join(dir, "p.yaml"), filepath.Join(dir, "s")
	set := func(text string) { succeeds(t, os.WriteFile(settings, []byte(text+"\n"), 0o600)) }
	set("rehearse-every: 5s")
	s := newScene(t, ctx, stage.Config{Proxies: 1, Drain: 7 * time.Second, ProxyArgs: []string{"--config", settings, "--mysql-socket", socket}})
	s.notes(t, ctx)
	p := s.Proxies[0]
	args := []string{"reload", "--data", filepath.Join(p.Dir(), "data")}
	reload := func() (pid int) {
		t.Helper()
		said := program(t, ctx, s.Fleet, exitOK, "zeroproxy", args...).Stdout
		if _, err := fmt.Sscanf(said, "reloaded: process %d", &pid); err != nil {
			t.Fatalf("%q: %v", said, err)
		}
		return pid
	}
	listed := func(want int) {
		t.Helper()
		eventually(t, ctx, time.Minute, "the list of proxies", func(ctx context.Context) error {
			var list api.ProxyListAnswer
			if err := ask(ctx, s.Fleet, &list, "proxy", "list"); err != nil || len(list.Proxies) != want {
				return errors.Join(err, fmt.Errorf("%+v, want %d rows", list.Proxies, want))
			}
			return nil
		})
	}

	db, err := s.Open(p)
	succeeds(t, err)
	defer db.Close()
	db.SetMaxIdleConns(0) // each write logs in
	var written atomic.Int64
	stopLoad := repeat(t,
		func() error {
			_, err := db.ExecContext(ctx, insert("load"))
			written.Add(1)
			return err
		},
		func() error { return answersOK(ctx, p.URL("/readyz")) },
		func() error {
			conn, err := net.Dial("unix", socket)
			if err == nil {
				defer conn.Close()
				_, err = conn.Read(make([]byte, 1)) // the greeting
			}
			return err
		})
	defer stopLoad()

	first := s.client(t, ctx, p)
	do(t, ctx, first, "SET @kept = 'first'")
	for text, why := range map[string]string{"drain-timeout: 0s": "--drain-timeout must be above 0", "tls-cert: /nowhere.pem": "/nowhere.pem"} {
		set(text)
		has(t, "a reload with "+text, program(t, ctx, s.Fleet, 1, "zeroproxy", args...).Stderr, "the running process goes on", why)
	}
	set("drain-idle-timeout: 1s")
	middle := reload()
	second := s.client(t, ctx, p)

	// The switch waits for a transaction of the first process, and the second reload happens meanwhile.
	do(t, ctx, first, "BEGIN", insert("old"))
	from := s.group(t, ctx).Writable
	id := s.started(t, ctx, (from+1)%len(s.Servers))
	s.reaches(t, ctx, time.Minute, id, func(sw api.Switch) bool { return sw.State == "stopping" || !sw.Open })
	bin, err := s.Fleet.BinDir(ctx)
	succeeds(t, err)
	during := exec.CommandContext(ctx, filepath.Join(bin, "zeroproxy"), args...)
	succeeds(t, during.Start())
	eventually(t, ctx, time.Minute, "the second reload", func(context.Context) error {
		if n := len(grep(t, s.Fleet, regexp.MustCompile(`zeroproxy.*: up: `))); n < 3 {
			return fmt.Errorf("%d processes were up", n)
		}
		return nil
	})
	do(t, ctx, first, "COMMIT")
	succeeds(t, during.Wait())
	if sw := s.reaches(t, ctx, time.Minute, id, over); sw.State != "done" {
		t.Logf("the reload outlasted the drain: %s", sw.Error) // on a starved machine
		s.switchTo(t, ctx, (from+1)%len(s.Servers))
	}
	for _, conn := range []*sql.Conn{first, second, s.client(t, ctx, p)} {
		do(t, ctx, conn, insert("old"))
		if got := value(t, ctx, conn, "SELECT @@read_only + 0"); got != "0" {
			t.Errorf("a session is at a server with read_only %s", got)
		}
	}
	if got := value(t, ctx, first, "SELECT @kept"); got != "first" {
		t.Errorf("the first process's session has @kept = %q", got)
	}
	listed(3)
	s.healthy(t, ctx)

	succeeds(t, syscall.Kill(middle, syscall.SIGKILL))
	s.switchTo(t, ctx, from) // it outwaits the dead process
	do(t, ctx, first, insert("old"))
	succeeds(t, first.Raw(func(c any) error { return c.(interface{ Close() error }).Close() }))
	listed(1)
	last := reload()
	stopLoad()
	s.noted(t, ctx, "old", 5)
	s.noted(t, ctx, "load", int(written.Load()))
	t.Logf("%d logins with a write each", written.Load())

	// The first process stands in for the others.
	p.ExpectEnd()
	succeeds(t, syscall.Kill(last, syscall.SIGKILL))
	if status, err := p.Wait(ctx); err != nil || status.Code != 1 {
		t.Fatalf("without the serving process the proxy ends with %v, %v", status, err)
	}
	succeeds(t, p.Start(ctx))
	listed(1)
	reload()

	// An abandoned transaction delays a stop only briefly. A drain that times out would exit with 1.
	do(t, ctx, s.client(t, ctx, p), "BEGIN", insert("abandoned"))
	p.ExpectEnd()
	succeeds(t, syscall.Kill(p.PID(), syscall.SIGTERM))
	if status, err := p.Wait(ctx); err != nil || status.Code != 0 {
		t.Errorf("after SIGTERM the proxy ends with %v, %v", status, err)
	}
	s.noted(t, ctx, "abandoned", 0)
}

// answersOK is a probe without a time limit of its own. A request waits in the port's queue while the new process writes to its disk.
func answersOK(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	return nil
}

// repeat runs each function in a loop of its own until stop is called. An error fails the test.
func repeat(t *testing.T, all ...func() error) (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	for i, f := range all {
		running.Go(func() {
			pace := time.NewTicker(20 * time.Millisecond)
			defer pace.Stop()
			for {
				if err := f(); err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
				select {
				case <-done:
					return
				case <-pace.C:
				}
			}
		})
	}
	return sync.OnceFunc(func() { close(done); running.Wait() })
}
