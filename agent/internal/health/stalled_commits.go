package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
)

// commitStall tracks how long the same commits have been in flight.
type commitStall struct {
	since, last time.Time // zero: no commit is in flight
	worked      time.Time // last sign of progress; an overloaded server is slow but progresses
	looks       int
	seen        mysql.Commits // the first check's commits that are still in flight
	on          string        // a mysql.WaitsFor constant
}

// look records one check. A nil seen means that commits were not checked.
func (s *commitStall) look(now time.Time, seen *mysql.Commits) {
	if seen == nil {
		return
	}
	still := slices.DeleteFunc(slices.Clone(seen.List), func(c mysql.Commit) bool { return s.before(c) == nil })
	on := waitsOn(still)
	progressed := func(c mysql.Commit) bool { return c.Work != s.before(c).Work }
	works := on == mysql.WaitsForDisk && (seen.Written != s.seen.Written || slices.ContainsFunc(still, progressed))
	switch {
	case len(seen.List) == 0:
		*s = commitStall{}
		return
	case len(still) == 0:
		*s = commitStall{since: now, worked: now, seen: *seen, on: waitsOn(seen.List)}
	case on != s.on || now.Sub(s.last) > muteGap:
		s.since, s.worked, s.looks = now, now, 0
		fallthrough
	default:
		s.on, s.seen = on, *seen
		s.seen.List = still
		if works {
			s.worked = now
		}
	}
	s.last = now
	s.looks++
}

// before returns c as the previous check saw it, or nil.
func (s *commitStall) before(c mysql.Commit) *mysql.Commit {
	if i := slices.IndexFunc(s.seen.List, func(was mysql.Commit) bool { return was.Query == c.Query }); i >= 0 {
		return &s.seen.List[i]
	}
	return nil
}

// waitsOn returns the root cause of the wait. A commit that waits for the disk has passed the global lock, and may
// block later commits.
func waitsOn(list []mysql.Commit) string {
	for _, on := range []string{mysql.WaitsForRoom, mysql.WaitsForDisk, mysql.WaitsForLock} {
		if slices.ContainsFunc(list, func(c mysql.Commit) bool { return c.For == on }) {
			return on
		}
	}
	return ""
}

// duration returns the length of the stall, or 0 with too few recent checks.
func (s *commitStall) duration(now time.Time) time.Duration {
	if s.looks < muteLooks || now.Sub(s.last) > muteGap {
		return 0
	}
	return now.Sub(s.since)
}

// broken returns the time without progress, if a failover would help. A global lock is deliberate and never counts.
// Neither does a disk wait whose progress cannot be measured.
func (s *commitStall) broken(now time.Time) time.Duration {
	unmeasured := slices.ContainsFunc(s.seen.List, func(c mysql.Commit) bool { return !c.Measured })
	if s.on == mysql.WaitsForRoom || s.on == mysql.WaitsForDisk && !unmeasured {
		return min(s.duration(now), now.Sub(s.worked))
	}
	return 0
}

// alarm describes the stall and its remedy. A failover replaces the primary, so it is no remedy for a replica.
func (s *commitStall) alarm(replica bool) string {
	failover := "; or let a replica take over: zeroctl switch start --failover"
	if replica {
		failover = ""
	}
	switch s.on {
	case mysql.WaitsForLock:
		return fmt.Sprintf("commits stand still: they wait for a global lock (FLUSH TABLES WITH READ LOCK, or a backup's). "+
			"Who may hold it: %s. End that backup, or KILL its session on this server", s.seen.Blockers)
	case mysql.WaitsForRoom:
		return "commits stand still: the volume of the binary log is full. Make room there, and the server goes on within a minute" + failover
	}
	if s.worked.After(s.since) {
		return "commits stand still, and the server is at work: its disk is slow, or a transaction large. It is not failed over for that"
	}
	return "commits stand still: the server's disk does not write. Look at the disk and the kernel's log" + failover
}

// checkStandstill raises or clears the alarm for stalled commits.
func (s *Server) checkStandstill() {
	s.mu.Lock()
	text, replica := "", s.state.Replication != nil
	if s.dead {
		s.still = commitStall{}
	}
	if s.still.duration(s.cfg.Now()) >= hangsAfter {
		text = s.still.alarm(replica)
	}
	s.mu.Unlock()
	if text != "" && replica {
		s.alarms.Raise(finding.CommitsStalled.New("%s", text).Advise("End the named lock, or free or repair this replica's disk."))
		return
	}
	s.alarms.SetWarning(finding.CommitsStalled, text)
}
