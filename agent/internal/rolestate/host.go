package rolestate

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"
)

// Host is what the agent knows about the starts of its host (R36). A replica acknowledges a write before it syncs its relay
// log, and received.json is not synced either. After a power cut nothing on the host shows how much is missing.
type Host struct {
	Boot string `json:"boot"` // the kernel's boot id when the agent last ran

	// These three last, through further restarts of agent and host, until the server has caught up with the primary or has
	// opened as the primary.
	Booted  bool `json:"booted,omitempty"`  // the host has restarted
	Crashed bool `json:"crashed,omitempty"` // a replica's host went down uncleanly, so its high-water mark may be too low
	Dropped bool `json:"dropped,omitempty"` // its relay log was not synced then, and may have lost acknowledged writes

	RelayLog string `json:"relayLog,omitempty"` // the path of the relay log's files, without their number
	Syncs    bool   `json:"syncs,omitempty"`    // sync_relay_log is 1, and what the server received earlier is synced too
	// LastRelay is the newest file of the relay log when the agent stopped. It is empty while an agent runs.
	LastRelay string `json:"lastRelay,omitempty"`
}

// Settled returns h for a server that has everything that it acknowledged before its host restarted.
func (h Host) Settled() Host {
	h.Booted, h.Crashed, h.Dropped = false, false, false
	return h
}

// MayLackReceived reports whether the replica may have received more than its position and its high-water mark show.
func (m Memory) MayLackReceived() bool { return m.Forgot || m.Host.Dropped }

// BootID returns the host's boot id, or "" if unknown.
func BootID() string {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}

// SinceBoot returns how long this agent has run on a restarted host whose server has not caught up yet, and otherwise 0.
func (s *Store) SinceBoot(m Memory) time.Duration {
	if !m.Host.Booted {
		return 0
	}
	return max(time.Since(s.opened), time.Millisecond)
}

// loadHost reads host.json, and judges how the host went down if boot is another boot id. An unreadable file
// gives the zero Host, which is the worst: another boot, no clean stop, and a relay log that was not synced.
func (s *Store) loadHost(boot string) {
	found, err := s.hostFile.Read(&s.hostOnDisk)
	if err != nil {
		s.log.Warn("how this host last went down is not known: assuming a power cut", "error", err)
	}
	h := s.hostOnDisk
	rebooted := h.Boot != boot || boot == ""
	if !found { // an older agent stored no boot id, but each of its processes wrote received.json
		rebooted = predatesBoot(s.markFile.file.Path())
	}
	h.Booted = h.Booted || rebooted
	if rebooted && s.memory.Role != RolePrimary {
		if unclean := closedByShutdown(h.LastRelay, s.memory.Keyring); unclean != nil {
			h.Crashed, h.Dropped = true, h.Dropped || !h.Syncs
			s.log.Warn("this host has restarted, and nothing shows a clean shutdown of its replica",
				"datasource", s.memory.Address, "why", unclean, "may_lack_acknowledged_writes", h.Dropped)
		}
	}
	if s.markLost && s.memory.Role != RolePrimary { // whatever damaged received.json, the mark may be too low, as after a power cut
		h.Booted, h.Crashed, h.Dropped = true, true, h.Dropped || !h.Syncs
	}
	h.Boot, h.LastRelay = boot, ""
	s.memory.Host = h
	if err := s.writeHost(h); err != nil {
		s.log.Warn("this agent obeys no order until it can write host.json", "error", err)
	}
}

// predatesBoot reports whether a file exists, and was last written before the host started.
func predatesBoot(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		return !errors.Is(err, os.ErrNotExist)
	}
	var system syscall.Sysinfo_t
	return syscall.Sysinfo(&system) != nil || time.Since(info.ModTime()) > time.Duration(system.Uptime)*time.Second
}

// writeHost brings host.json up to date. A failure is an error only if the old file would make the replica trusted after
// a power cut, so that a full disk does not stop a primary. Every Write tries again.
func (s *Store) writeHost(h Host) (err error) {
	was := s.hostOnDisk
	if h == was {
		return nil
	}
	if h.Syncs && !was.Syncs {
		_, err = syncRelayLog(h.RelayLog)
	}
	if err == nil {
		err = s.hostFile.Write(h)
	}
	switch {
	case err == nil:
		s.hostOnDisk = h
	case was.LastRelay != "" || was.Syncs && !h.Syncs:
		return fmt.Errorf("note that the relay log is not synced: %w", err)
	case !s.hostFailed:
		s.log.Warn("host.json is out of date, so the next restart of this host counts as a power cut", "error", err)
	}
	s.hostFailed = err != nil
	return nil
}

// noteStop lets the next agent recognise a clean shutdown of the host. The server may stop after its agent, so only the
// next agent can see whether the server closed its relay log.
func (s *Store) noteStop() (err error) {
	m := s.Get()
	if m.Role == RolePrimary || m.Host.RelayLog == "" {
		return nil
	}
	if m.Host.LastRelay, err = syncRelayLog(m.Host.RelayLog); err != nil {
		return err
	}
	if err := syncFile(s.markFile.file.Path()); err != nil {
		return err
	}
	return s.writeHost(m.Host)
}
