package healthy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// systemctlScript leaves its arguments in a file, and waits until units.serve has replaced that file with the outcome.
const systemctlScript = `wish=$1; shift
echo "$*" >"$wish.new" && mv "$wish.new" "$wish"
while [ -e "$wish" ]; do sleep 0.05; done
! grep . "$wish.error" >&2
`

// units starts and stops the servers and agents for systemctl. They thus stay the fleet's children.
type units struct {
	mu      sync.Mutex
	servers []*server
}

func (u *units) add(r *server) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.servers = append(u.servers, r)
}

func (u *units) list() []*server {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.servers)
}

// systemctl is the command that stands in for systemctl on a server's host.
func (s *site) systemctl(server string) string {
	return fmt.Sprintf("sh %q %q", s.path("systemctl"), s.path(server+".wish"))
}

func (s *site) startUnits() {
	s.must(os.WriteFile(s.path("systemctl"), []byte(systemctlScript), 0o600))
	var serving sync.WaitGroup
	serving.Go(func() {
		for tick := time.Tick(50 * time.Millisecond); s.Context().Err() == nil; <-tick {
			for _, r := range s.units.list() {
				if err := r.serve(s.Context(), s.path(r.Name()+".wish")); err != nil {
					s.Errorf("systemctl on %s: %v", r.Name(), err)
					return
				}
			}
		}
	})
	s.Cleanup(serving.Wait)
}

// serve carries out the host's wish, if it has one.
func (r *server) serve(ctx context.Context, file string) error {
	wish, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	var outcome []byte
	if err := r.control(ctx, strings.TrimSpace(string(wish))); err != nil {
		outcome = []byte(err.Error())
	}
	return errors.Join(os.WriteFile(file+".error", outcome, 0o600), os.Remove(file))
}

func (r *server) control(ctx context.Context, wish string) error {
	verb, unit, _ := strings.Cut(wish, " ")
	process, start := r.Proc, r.boot
	if unit == "zeroagent" {
		process, start = r.agent.Proc, func(context.Context) error { return r.agent.Launch() }
	}
	if unit != "zeroagent" && unit != flavor || !slices.Contains([]string{"start", "stop", "restart"}, verb) {
		return fmt.Errorf("this host cannot %s", wish)
	}
	if verb != "start" {
		if err := process.Stop(ctx); err != nil {
			return err
		}
	}
	if verb == "stop" || process.Running() {
		return nil
	}
	return start(ctx)
}

// enter types one command of a remedy, as an operator would.
func (s *site) enter(c api.RemedyCommand) error {
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	bin, err := s.fleet.BinDir(ctx)
	if err != nil {
		return err
	}
	command := []string{"env", "PATH=" + bin + ":" + os.Getenv("PATH"), "ZERO_KEEPERS=" + s.fleet.KeeperAddrs()}
	script := c.Shell
	if c.On != "" || c.SQL != "" {
		hosts := s.units.list()
		i := slices.IndexFunc(hosts, func(r *server) bool { return r.Addr() == c.On })
		if i < 0 {
			return fmt.Errorf("no server has the address %q", c.On)
		}
		r := hosts[i]
		if c.SQL != "" {
			return r.Exec(ctx, c.SQL)
		}
		command = slices.Concat(command, r.env, []string{"nsenter", "--net=" + r.Host().Namespace()})
		script = fmt.Sprintf("systemctl() { %s \"$@\"; }\n%s() { command %q --no-defaults --socket=%q \"$@\"; }\n%s",
			s.systemctl(r.Name()), flavor, pick("mariadb", testkit.MySQLProgram("mysql")), r.Socket(), script)
	}
	return succeeded(s.fleet.Run(ctx, command[0], append(command[1:], "bash", "-eo", "pipefail", "-c", script)...))
}

// sh runs a script with arguments.
func (s *site) sh(script string, args ...string) {
	s.Helper()
	s.must(succeeded(s.fleet.Run(s.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)))
}

func succeeded(r fleet.Result, err error) error {
	return errors.Join(err, expect(r.Code == 0, "exit %d: %s%s", r.Code, r.Stdout, r.Stderr))
}
