package tunnel

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

func TestIdentityAndNodesSurviveARestart(t *testing.T) {
	r := newRig(t)
	stop := r.online()
	_, second := r.start(durable.ErrInUse)
	<-second
	stop()
	path := filepath.Join(r.opts.Dir, fileName)
	private := func() {
		if mode := must(os.Stat(path)).Mode(); mode != 0o600 {
			t.Errorf("the file has the mode %v", mode)
		}
	}
	private()
	os.WriteFile(path, []byte("\ufeff"+string(must(os.ReadFile(path)))+"\r\n"), 0)
	os.Chmod(path, 0o644)
	r.a.kill()
	r.opts.Nodes = nil
	r.online()
	private()
	if n := len(r.events[Registered]); n != 1 {
		t.Errorf("%d registrations", n)
	}
}

func TestBadFileIsNotReplaced(t *testing.T) {
	r := newRig(t)
	for content, want := range map[string]error{"": durable.ErrDamaged, "{}": durable.ErrDamaged, `{"clientId":"c","token":"bad"}`: ErrRefused} {
		path := filepath.Join(r.opts.Dir, fileName)
		os.WriteFile(path, []byte(content), 0o600)
		if err := must(New(r.opts)).Run(t.Context()); !errors.Is(err, want) || string(must(os.ReadFile(path))) != content {
			t.Errorf("%q: %v", content, err)
		}
	}
}

// logWatch signals the log lines that contain a text.
type logWatch struct {
	text string
	seen signal
}

func (w logWatch) Write(b []byte) (int, error) {
	if strings.Contains(string(b), w.text) {
		w.seen.raise()
	}
	return len(b), nil
}

func (r *rig) watchLog(text string) (await func()) {
	w := logWatch{text, newSignal()}
	r.opts.Logger = hclog.New(&hclog.LoggerOptions{Output: w})
	return func() {
		select {
		case <-w.seen:
		case <-time.After(patience):
			r.Fatalf("the log lacks %q", text)
		}
	}
}

func TestOnlyTheFirstNodeIsTrustedUnseen(t *testing.T) {
	r := newRig(t)
	warned := r.watchLog("first use")
	r.online()()
	warned()
	r.a.kill()
	r.b.kill()
	r.opts.Nodes = []string{r.newNode("stranger").Address}
	refused := r.watchLog(protocol.ErrFingerprint.Error())
	r.start(nil)
	refused()
}

func TestClientChangesNodes(t *testing.T) {
	for _, fault := range []string{"killed", "frozen", "drained"} {
		t.Run(fault, func(t *testing.T) {
			r := newRig(t)
			if fault == "frozen" {
				r.late = 3 * time.Second
			}
			r.online()
			address := r.listen("tcp", r.echo)
			r.await(Standby)
			running := r.dial("tcp", address)
			r.exchange(running, "before", "before")
			switch fault {
			case "killed":
				r.a.kill()
			case "frozen":
				r.a.frozen.Lock()
				defer r.a.frozen.Unlock()
			case "drained":
				r.locked(func() { r.leave = r.a })
				r.call(protocol.Changed, nil)
			}
			if e := r.await(Online); e.NodeID != "b" || (e.Reason == "") != (fault == "killed") {
				t.Fatal(e)
			}
			r.exchange(r.dial("tcp", address), "after", "after")
			if fault != "killed" {
				r.exchange(running, "still", "still")
				if len(r.events[Offline]) > 0 {
					t.Error(r.await(Offline))
				}
			}
		})
	}
}

func TestKickedReturnsAndDisplacedStops(t *testing.T) {
	r := newRig(t)
	_, ended := r.start(ErrDisplaced)
	for _, reason := range []string{protocol.Kicked, protocol.Displaced} {
		r.await(Online)
		r.call(protocol.Kick, protocol.Goodbye{Reason: reason})
		r.locked(func() { r.tunnel.Stop(nil) })
		if e := r.await(Offline); e.Reason != reason {
			t.Error(e)
		}
	}
	<-ended
}

func TestInterruptedRotationsKeepTheValidToken(t *testing.T) {
	r := newRig(t)
	for _, token := range []string{"second", "third", "fourth"} {
		stop := r.online()
		if err := r.call(protocol.Token, protocol.NewToken{Token: token, Replaces: api.Digest("first")}); err != nil {
			t.Fatal(err)
		}
		stop()
	}
	r.locked(func() { r.token = "fourth" })
	r.online()
	if id := must(ReadIdentity(r.opts.Dir)); id.Token != "fourth" || id.PreviousToken != "" {
		t.Errorf("the tokens are %q and %q", id.Token, id.PreviousToken)
	}
}
