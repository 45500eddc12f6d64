package mariadb

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestSocketActivation: the test listens in systemd's place, and passes its socket to one server after another.
// The group's other servers are its children too, and must not be taken for that one.
func TestSocketActivation(t *testing.T) {
	t.Parallel()
	_, _, n := servers(t)
	n.kill()
	dir := filepath.Dir(n.proc.Socket())
	listener := must[*net.UnixListener](t)(net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(dir, "passed"), Net: "unix"}))
	defer listener.Close()
	socket := must[*os.File](t)(listener.File())
	defer socket.Close()
	alias := filepath.Join(dir, "alias")
	succeed(t, os.Symlink("passed", alias))
	defer os.Remove(alias)
	atSocket := func(c *core.Config) { c.Socket = alias }

	agent := n.server(t, atSocket)
	if p, err := agent.Attach(t.Context(), ""); !errors.Is(err, core.ErrNoProcess) || agent.Dead(t.Context(), n.dir) {
		t.Fatalf("an unknown listener is neither the server nor a proof of its death: %+v, %v", p, err)
	}
	for range 2 {
		server := exec.Command("sh", append([]string{"-c", `LISTEN_PID=$$ LISTEN_FDS=1 exec "$@"`, "sh"}, n.proc.Command()...)...)
		server.ExtraFiles = []*os.File{socket}
		succeed(t, server.Start())
		t.Cleanup(func() { _ = server.Process.Kill(); _ = server.Wait() })
		eventually(t, "the server answers", func() bool { _, err := agent.State(t.Context()); return err == nil })
		if agent.Dead(t.Context(), "") {
			t.Error("dead while it answers")
		}
		p := must[core.Process](t)(agent.Attach(t.Context(), n.dir))
		if again := must[core.Process](t)(agent.Attach(t.Context(), "")); p.PID != server.Process.Pid || again != p {
			t.Fatalf("attached to %+v and %+v, the server is %d", p, again, server.Process.Pid)
		}
		succeed(t, server.Process.Signal(syscall.SIGSTOP))
		guard := n.server(t, atSocket) // it knows no data directory, and has had no answer
		succeed(t, guard.Kill(t.Context(), ""))
		eventually(t, "the server is dead, although its socket accepts", func() bool { return agent.Dead(t.Context(), n.dir) })
	}
}
