package activation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	lookEvery  = time.Second      // for a new process of the server
	retryAfter = 5 * time.Second  // a failure
	callLimit  = 10 * time.Second // of one systemctl
)

// Sockets keeps the socket units of one server stopped.
type Sockets struct {
	Path      string            // of the server's unix socket
	PID       func() int        // the server's last known process; 0: none
	Alarm     func(text string) // an empty text clears the alarm
	Systemctl func(ctx context.Context, args ...string) (string, error)
	Log       hclog.Logger
}

// UnderSystemd reports whether systemd runs on this host and takes commands.
func UnderSystemd() bool {
	_, err := os.Stat("/run/systemd/private")
	return err == nil
}

// HostStopping reports whether systemd is known to be shutting the host down. The server's own stop may still wait for other units.
func HostStopping(ctx context.Context) bool {
	if !UnderSystemd() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	state, err := Systemctl(ctx, "show", "--property=SystemState", "--value")
	return err == nil && strings.TrimSpace(state) == "stopping"
}

// PowersOff reports whether systemd is shutting the host down for good, and not for a reboot.
func PowersOff(ctx context.Context) (bool, error) {
	if !UnderSystemd() {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	jobs, err := Systemctl(ctx, "list-jobs", "--no-legend", "--full")
	final := func(unit string) bool {
		return unit == "poweroff.target" || unit == "halt.target" || unit == "exit.target"
	}
	return slices.ContainsFunc(strings.Fields(jobs), final), err
}

// Systemctl runs that program, and returns its output.
func Systemctl(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "systemctl", append([]string{"--no-ask-password"}, args...)...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") })
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("systemctl %s: %w: %s", args[0], err, strings.TrimSpace(string(exit.Stderr)))
	}
	return string(out), err
}

// Run stops the units at once, and again for each new process of the server, until ctx ends. That suffices, because
// systemd refuses to start a socket unit while its service runs.
func (s *Sockets) Run(ctx context.Context) {
	done, told := -1, false
	for pause := time.Duration(0); wait.Sleep(ctx, pause); {
		pause = wait.UntilTick(lookEvery)
		pid := s.PID()
		if pid == done {
			continue
		}
		err := s.stop(ctx, pid)
		if err == nil {
			done, told = pid, false
			continue
		}
		if !told && ctx.Err() == nil {
			s.Log.Warn("a socket unit of systemd may start the database server", "error", err)
		}
		pause, told = retryAfter, true
	}
}

func (s *Sockets) stop(ctx context.Context, pid int) error {
	names, err := s.listening(ctx, pid)
	if err != nil {
		return err
	}
	if len(names) > 0 {
		if _, err := s.Systemctl(ctx, append([]string{"stop", "--"}, names...)...); err != nil {
			s.Alarm(fmt.Sprintf("%s would start the server after its agent has stopped it, and the agent cannot prevent that: %v", strings.Join(names, " and "), err))
			return err
		}
		s.Log.Info("stopped socket units, so that no connection starts the database server", "units", strings.Join(names, " "))
	}
	s.Alarm("")
	return nil
}

// listening names the active socket units of the server's service. That service has pid as its main process, or a
// socket unit that listens at Path. Other servers on the host keep their units.
func (s *Sockets) listening(ctx context.Context, pid int) (names []string, _ error) {
	sockets, err := s.show(ctx, "Id,ActiveState,Listen,Triggers", "*.socket")
	if err != nil {
		return nil, err
	}
	sockets = slices.DeleteFunc(sockets, func(u unit) bool { return !u.has("ActiveState", "active") })
	var triggered, ours []string
	for _, u := range sockets {
		triggered = append(triggered, u.triggers()...)
		if slices.ContainsFunc(u["Listen"], s.isPath) {
			ours = append(ours, u.triggers()...)
		}
	}
	if pid != 0 && len(triggered) > 0 {
		services, err := s.show(ctx, "Id,MainPID", triggered...)
		if err != nil {
			return nil, err
		}
		for _, u := range services {
			if u.has("MainPID", strconv.Itoa(pid)) {
				ours = append(ours, u["Id"]...)
			}
		}
	}
	for _, u := range sockets {
		if slices.ContainsFunc(u.triggers(), func(service string) bool { return slices.Contains(ours, service) }) {
			names = append(names, u["Id"]...)
		}
	}
	return names, nil
}

// isPath reports whether a value of the property Listen names the server's socket file.
func (s *Sockets) isPath(listen string) bool {
	path, stream := strings.CutSuffix(listen, " (Stream)")
	if !stream || !strings.HasPrefix(path, "/") {
		return false
	}
	theirs, err1 := os.Stat(path)
	ours, err2 := os.Stat(s.Path)
	return path == s.Path || err1 == nil && err2 == nil && os.SameFile(theirs, ours)
}

// unit holds the values of each property. Listen has one for each address.
type unit map[string][]string

func (u unit) has(property, value string) bool { return slices.Contains(u[property], value) }

// triggers names the services that a socket unit starts. systemctl quotes a name that has a backslash.
func (u unit) triggers() []string {
	names := strings.Fields(strings.Join(u["Triggers"], " "))
	for i, name := range names {
		if plain, err := strconv.Unquote(name); err == nil {
			names[i] = plain
		}
	}
	return names
}

func (s *Sockets) show(ctx context.Context, properties string, names ...string) (units []unit, _ error) {
	out, err := s.Systemctl(ctx, append([]string{"show", "--property=" + properties, "--"}, names...)...)
	if err != nil {
		return nil, err
	}
	for block := range strings.SplitSeq(out, "\n\n") {
		u := unit{}
		for line := range strings.SplitSeq(block, "\n") {
			if property, value, ok := strings.Cut(line, "="); ok {
				u[property] = append(u[property], value)
			}
		}
		units = append(units, u)
	}
	return units, nil
}
