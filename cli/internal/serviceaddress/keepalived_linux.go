package serviceaddress

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/transport/durable"
)

// killAfter bounds keepalived's stop, which takes a second.
const killAfter = 3 * time.Second

// keepalived is one run of that program.
type keepalived struct {
	ip       netip.Addr
	cmd      *exec.Cmd
	exited   chan struct{}
	states   int               // descriptor of its FIFO
	state    string            // the last one that it has reported
	written  map[string]string // its files
	stopping *time.Timer
}

// settings returns keepalived.conf. The address has no subnet, and is deprecated in IPv6, so that it is the source of no connection.
// The instance is part of the default names of pid files, so that a trial can run beside the keepalived of another address.
func settings(ip netip.Addr, s seat, others []netip.Addr) string {
	if len(others) == 0 { // keepalived would use multicast
		others = []netip.Addr{ip}
	}
	address, route := fmt.Sprintf("%s/128 dev %s preferred_lft 0", ip, s.device), ""
	if ip.Is4() { // the route gives the holder's own clients a source that stays
		address = fmt.Sprintf("%s/32 dev %s", ip, s.device)
		route = fmt.Sprintf("  virtual_routes {\n    local %s table 255 protocol 4 scope host src %s no_track\n  }\n", address, s.own)
	}
	return fmt.Sprintf(`instance zero_%[8]x
global_defs {
  router_id zero
  vrrp_version 3
  max_auto_priority -1
  vrrp_notify_fifo %[1]s/states
}
track_file priority {
  file %[1]s/priority
}
vrrp_instance zero {
  state BACKUP
  nopreempt
  interface %[2]s
  virtual_router_id %[3]d
  priority 1
  advert_int 0.5
  higher_prio_send_advert true
  garp_master_delay 1
  garp_master_refresh 10
  track_file {
    priority weight 1
  }
  unicast_src_ip %[4]s
  unicast_peer {
    %[5]s
  }
  virtual_ipaddress {
    %[6]s
  }
%[7]s}
`, dirOf(ip), s.device, routerID(ip), s.own, strings.Join(texts(others), "\n    "), address, route, ip.AsSlice())
}

func texts(ips []netip.Addr) (list []string) {
	for _, ip := range ips {
		list = append(list, ip.String())
	}
	return list
}

func startKeepalived(ip netip.Addr, settings string, priority int) (_ *keepalived, err error) {
	program, err := findKeepalived()
	if err != nil {
		return nil, err
	}
	k := &keepalived{ip: ip, exited: make(chan struct{}), written: map[string]string{}}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("start keepalived: %w", err), os.RemoveAll(dirOf(ip)))
		}
	}()
	if err := errors.Join(os.MkdirAll(dirOf(ip), 0o755), syscall.Mkfifo(k.path("states"), 0o600), k.configure(settings, priority)); err != nil {
		return nil, err
	}
	if k.states, err = syscall.Open(k.path("states"), syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0); err != nil {
		return nil, err
	}
	k.cmd = exec.Command(program, "--dont-fork", "--dont-respawn", "--vrrp", "--log-console", "--no-syslog",
		"--use-file", k.path("keepalived.conf"), "--pid", k.path("keepalived.pid"), "--vrrp_pid", k.path("vrrp.pid"))
	k.cmd.Stderr, k.cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Setpgid: true}
	if err := k.cmd.Start(); err != nil {
		return nil, errors.Join(err, syscall.Close(k.states))
	}
	go func() {
		defer close(k.exited)
		_ = k.cmd.Wait() // ProcessState has the outcome
		k.kill()         // its child
	}()
	return k, nil
}

func (k *keepalived) path(name string) string { return filepath.Join(dirOf(k.ip), name) }

// configure writes what has changed. A reload keeps the address.
func (k *keepalived) configure(settings string, priority int) error {
	reload := k.cmd != nil && k.written["keepalived.conf"] != settings
	for name, text := range map[string]string{"keepalived.conf": settings, "priority": fmt.Sprintln(priority)} {
		if k.written[name] == text {
			continue
		}
		if err := durable.Write(k.path(name), []byte(text), 0o644); err != nil {
			clear(k.written)
			return err
		}
		k.written[name] = text
	}
	if reload {
		return k.cmd.Process.Signal(syscall.SIGHUP)
	}
	return nil
}

// listen reads lines such as: INSTANCE "zero" BACKUP 171.
func (k *keepalived) listen() {
	var buffer [4096]byte
	n, _ := syscall.Read(k.states, buffer[:]) // it fails while there is no news
	for line := range strings.Lines(string(buffer[:max(n, 0)])) {
		if words := strings.Fields(line); len(words) > 2 && !strings.Contains(words[2], "_") { // those are events
			k.state = words[2]
		}
	}
}

func (k *keepalived) standsBy() bool {
	return k.stopping == nil && (k.state == "BACKUP" || k.state == "MASTER")
}

// stop does not wait. A holder tells its peers, so that one takes the address at once.
func (k *keepalived) stop() {
	if k.stopping == nil {
		_ = k.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
		k.stopping = time.AfterFunc(killAfter, k.kill)
	}
}

func (k *keepalived) kill() {
	_ = syscall.Kill(-k.cmd.Process.Pid, syscall.SIGKILL) // they may have ended
}

func (k *keepalived) hasExited() bool {
	select {
	case <-k.exited:
		return true
	default:
		return false
	}
}

// whyEnded is for a keepalived that has exited unasked.
func (k *keepalived) whyEnded() error {
	return fmt.Errorf("keepalived has ended (%s): `journalctl -u zeroaddress` says why", k.cmd.ProcessState)
}

// close waits for the end.
func (k *keepalived) close() error {
	k.stop()
	<-k.exited
	k.stopping.Stop()
	return errors.Join(syscall.Close(k.states), sweep(k.ip))
}

// setRoute puts the settings' route in the place of the kernel's, which keepalived only does in a reload. Without a seat it removes
// the route, as keepalived has done unless it was killed, or has lost the address at that moment.
func setRoute(ip netip.Addr, s seat) (err error) {
	switch {
	case !ip.Is4():
	case s.own.IsValid():
		_, err = ipCommand("route", "replace", "local", ip.String(), "dev", s.device, "table", "local", "protocol", "static", "src", s.own.String())
	default:
		_, err = ipCommand("route", "flush", "table", "local", ip.String(), "protocol", "static")
	}
	return err
}

// sweep removes the address and the route that a killed keepalived leaves, and then its files.
func sweep(ip netip.Addr) error {
	if _, err := ipCommand("address", "flush", "to", ip.String()); err != nil {
		return err
	}
	if err := setRoute(ip, seat{}); err != nil {
		return err
	}
	return os.RemoveAll(dirOf(ip))
}
