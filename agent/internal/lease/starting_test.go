package lease

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

type refusing struct{}

func (refusing) SetReadOnly(context.Context) error { return syscall.ECONNREFUSED }

func TestOnlyAStartingServerEscapesTheKill(t *testing.T) {
	for starting, kills := range map[bool]int{true: 0, false: 1} {
		simnet.Bubble(t, func(t *testing.T) {
			l, server := open(t, config(t), rolestate.Memory{ServerID: "1", Role: rolestate.RolePrimary}), new(hung)
			f := Fencer{Lease: l, Database: refusing{}, Server: server, EndBackups: func() {}, Log: l.cfg.Log, Starting: func(context.Context) bool { return starting }}
			fence := func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				f.Run(ctx)
			}
			fence()
			if server.kills != kills {
				t.Errorf("starting is %v: %d kills, want %d", starting, server.kills, kills)
			}
			starting = false // it opens its ports under a lease, which then ends
			l.Grant(clock.Now(), clock.For(clock.Default), first)
			fence()
			if server.kills != 1 {
				t.Errorf("%d kills after the lease's end, want 1", server.kills)
			}
		})
	}
}

func TestAStartingAgentKillsSoonOnlyUnderALease(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(*Config, *rolestate.Memory)
		soon, later int // kills
	}{
		"after a reboot": {func(c *Config, _ *rolestate.Memory) { c.Boot = "another" }, 0, 1},
		"in a switch":    {func(_ *Config, m *rolestate.Memory) { m.Role = rolestate.RoleNotPrimary }, 1, 1},
		"after its commit": {func(_ *Config, m *rolestate.Memory) {
			m.Role, m.Primary, m.Committed = rolestate.RoleNotPrimary, other, 2
		}, 0, 0},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			cfg, m := config(t), rolestate.Memory{Address: own, Primary: own, Role: rolestate.RolePrimary, Stamp: first, Committed: 1, ServerID: "7"}
			cfg.Guard = nil
			answer := api.HeartbeatAnswer{LeaseMS: clock.Default.Milliseconds(), Grants: []api.Grant{{Stamp: first, Open: true, Primary: api.Datasource{Address: own}}}}
			open(t, cfg, m).Renew(clock.Now(), answer, Holder{Memory: m, Identity: "7"})
			c.change(&cfg, &m)
			server := new(hung)
			f := Fencer{Lease: open(t, cfg, m), Database: server, Server: server, EndBackups: func() {}, Log: cfg.Log}
			killsAfter := func(d time.Duration) int {
				ctx, cancel := context.WithTimeout(t.Context(), d)
				defer cancel()
				f.Run(ctx)
				return server.kills
			}
			if soon, later := killsAfter(clock.Default), killsAfter(time.Minute); soon != c.soon || later != c.later {
				t.Errorf("%d kills within a lease, and %d later", soon, later)
			}
		})
	}
}

func TestUnreachable(t *testing.T) {
	simnet.RealTime(t, "a process")
	for kind, want := range map[int]bool{syscall.SOCK_DGRAM: true, syscall.SOCK_STREAM: false} {
		fd, err := syscall.Socket(syscall.AF_UNIX, kind|syscall.SOCK_CLOEXEC, 0)
		ok(t, err)
		socket, cat := os.NewFile(uintptr(fd), "socket"), exec.Command("cat")
		cat.ExtraFiles = []*os.File{socket}
		in, err := cat.StdinPipe()
		ok(t, err)
		out, err := cat.StdoutPipe()
		ok(t, err)
		ok(t, cat.Start())
		_, err = in.Write([]byte{1})
		ok(t, err)
		_, err = out.Read(make([]byte, 1)) // its loader has closed all files
		ok(t, err)
		if got := Unreachable(cat.Process.Pid); got != want {
			t.Errorf("with a socket of type %d: %v", kind, got)
		}
		ok(t, in.Close())
		ok(t, cat.Wait())
		ok(t, socket.Close())
	}
	if Unreachable(0) {
		t.Error("an unknown process counts as unreachable")
	}
}
