package hosts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// all calls do for the hosts concurrently.
func (l *Lab) all(what string, names []string, do func(*host) error) error {
	return each(names, func(name string) error {
		h, err := l.host(name)
		if err == nil {
			err = do(h)
		}
		if err != nil {
			return fmt.Errorf("%s %s: %w", what, name, err)
		}
		return nil
	})
}

// PowerOn boots hosts together, each with a new boot id. It returns when sshd runs; other services may still be starting.
func (l *Lab) PowerOn(ctx context.Context, names ...string) error {
	return l.all("power on", names, func(h *host) error {
		if h.Running() {
			return errors.New("it is on already")
		}
		if err := h.sweep(); err != nil {
			return err
		}
		defer h.ExpectEnd() // a command on the host may power it off
		return h.Start(ctx)
	})
}

// IsOn reports whether a host has power.
func (l *Lab) IsOn(name string) bool {
	h, err := l.host(name)
	return err == nil && h.Running()
}

// CutPower ends hosts at one moment. No process sees another die, and no peer gets a FIN. Unsynced writes survive.
func (l *Lab) CutPower(names ...string) error {
	const what = "cut the power of"
	frozen := l.all(what, names, func(h *host) error {
		if !h.Running() {
			return nil
		}
		return h.freeze()
	})
	return errors.Join(frozen, l.all(what, names, func(h *host) error {
		said, err := exec.Command("nsenter", "--net="+h.netNS, "ip", "link", "set", "eth0", "down").CombinedOutput()
		if err != nil {
			err = fmt.Errorf("take its link down: %w: %s", err, said)
		}
		return errors.Join(err, h.Kill(), h.sweep())
	}))
}

// Pause stops every process of the hosts until Resume. Their kernel still answers packets.
func (l *Lab) Pause(names ...string) error { return l.all("pause", names, (*host).freeze) }

// Resume ends Pause.
func (l *Lab) Resume(names ...string) error { return l.all("resume", names, (*host).thaw) }

func (h *host) freeze() error {
	return os.WriteFile(filepath.Join(h.cgroup, "cgroup.freeze"), []byte("1"), 0)
}

func (h *host) thaw() error {
	return os.WriteFile(filepath.Join(h.cgroup, "cgroup.freeze"), []byte("0"), 0)
}

// Shutdown runs systemctl poweroff on the hosts together, and waits until they are off.
func (l *Lab) Shutdown(ctx context.Context, names ...string) error {
	return l.all("shut down", names, func(h *host) error {
		return l.order(ctx, h, "poweroff", func(context.Context) error {
			if h.Running() {
				return errors.New("it is still on")
			}
			return nil
		})
	})
}

// Reboot runs systemctl reboot on the hosts together, and returns as PowerOn does. A host is off the network for two seconds.
func (l *Lab) Reboot(ctx context.Context, names ...string) error {
	return l.all("reboot", names, func(h *host) error {
		before, err := h.bootID()
		if err != nil {
			return err
		}
		return l.order(ctx, h, "reboot", func(context.Context) error {
			now, err := h.bootID()
			if now == before {
				return errors.New("it has not gone down")
			}
			return err
		})
	})
}

// order runs a verb of systemctl and waits for its effect. The shutdown may kill the shell, so its failure alone means nothing.
func (l *Lab) order(ctx context.Context, h *host, verb string, done func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, bootTimeout)
	defer cancel()
	_, shell := l.Run(ctx, h.Name(), "systemctl "+verb)
	if err := testkit.Poll(ctx, 50*time.Millisecond, done); err != nil {
		return errors.Join(err, shell)
	}
	return nil
}

// Wipe cuts the power of hosts, and replaces them by new ones without zero. The backup storage stays.
func (l *Lab) Wipe(ctx context.Context, names ...string) error {
	if err := l.CutPower(names...); err != nil {
		return err
	}
	if err := l.all("wipe", names, func(h *host) error { return errors.Join(os.RemoveAll(h.files()), l.furnish(h)) }); err != nil {
		return err
	}
	return l.PowerOn(ctx, names...)
}
