package conf

import "time"

// Switch has the rules and times of a datasource switch.
type Switch struct {
	// NeedVote: proxies vote on a switch that no operator requested, and more
	// than VoteApproveRatio percent of them (or all) must approve.
	NeedVote         bool
	VoteApproveRatio int
	// NeedLoadCheck: the 1-minute load average of the new primary's host may
	// not be above SafeLoad, which is 0 only if it was not given.
	NeedLoadCheck bool
	SafeLoad      float64
	// NeedBinlogCheck: at preflight the new primary may lag by at most SafeBinlogDelay bytes. BinlogWaitTime bounds
	// the catch-up after writes have stopped, which every switch waits for.
	NeedBinlogCheck bool
	SafeBinlogDelay int64
	BinlogWaitTime  time.Duration
	// Frequency is the cooldown after a switch ended.
	Frequency time.Duration
	// PingInterval is the time between probes. A proxy requests a switch after PingCount consecutive failures.
	PingInterval time.Duration
	PingCount    int
	// In a planned switch, DrainTimeout bounds the wait for running transactions. FenceTimeout bounds fencing the old
	// primary.
	DrainTimeout, FenceTimeout time.Duration
	// HoldTimeout is how long a proxy holds a write. It is longer than
	// DrainTimeout + FenceTimeout + BinlogWaitTime.
	HoldTimeout time.Duration
	// MaxHeld and MaxHeldBytes bound what one proxy holds for one host group.
	MaxHeld      int
	MaxHeldBytes int64
	// AutoFailover lets proxies and the keeper's detector start a failover. Policy is PolicyLossless or
	// PolicyAvailable. Prefer lists the preferred candidates, best first. Never lists the datasources that only an
	// operator may promote. Both lists are comma-separated addresses.
	AutoFailover  bool
	Policy        string
	Prefer, Never string
	// SafeLag is the lag above which a failover skips a candidate, if another qualifies; 0 disables the check.
	// AutoAckAfter is when an automatic failover counts as acknowledged, which allows the next; 0 means at once.
	SafeLag, AutoAckAfter time.Duration
	// Failsafe keeps the primary writable without keepers, while the agents of all replicas promise to refuse
	// promotion (R18).
	Failsafe bool
	// HungAfter is how long a primary may hang before it counts as gone; 0: never.
	HungAfter time.Duration
	// AutoClone lets the keepers rebuild a replica that cannot rejoin.
	AutoClone bool
	// CloneAlone lets a lossless primary without an acknowledging replica be the donor of one.
	CloneAlone bool
	// WriteAlone lets a lossless primary go on without a replica, which is then not promoted until it has caught up.
	WriteAlone bool
	// CrossZoneAck lets only replicas outside the primary's zone acknowledge writes.
	CrossZoneAck bool
	// VerifyEvery is the pause between two comparisons of the servers' data; 0: no schedule.
	VerifyEvery time.Duration
	// FailoversPerHour is the number of automatic failovers in an hour up to which failover arms itself; 0: it never does.
	FailoversPerHour int
}

// Policies of a failover: what it may lose.
const (
	PolicyLossless  = "lossless"
	PolicyAvailable = "available"
)

// DefaultSwitch has the rules of a document without a switch section.
func DefaultSwitch() Switch { return switchValues{}.resolve() }

// switchValues is a switch section as written, with every value optional. A group's values override the global
// values.
type switchValues struct {
	needVote, needLoadCheck, needBinlogCheck optional[bool]
	voteApproveRatio, safeBinlogDelay        optional[int64]
	pingCount, maxHeld, maxHeldBytes         optional[int64]
	safeLoad                                 optional[float64]
	binlogWaitTime, frequency, pingInterval  optional[time.Duration]
	drainTimeout, holdTimeout, fenceTimeout  optional[time.Duration]

	autoFailover  optional[bool]
	policy        optional[string]
	prefer, never optional[string]
	safeLag       optional[time.Duration]
	autoAckAfter  optional[time.Duration]
	failsafe      optional[bool]
	hungAfter     optional[time.Duration]
	autoClone     optional[bool]
	crossZoneAck  optional[bool]
	writeAlone    optional[bool]
	cloneAlone    optional[bool]
	verifyEvery   optional[time.Duration]

	failoversPerHour optional[int64]
}

const maxLoad = 10000

// Bounds of hung_after. A lower minimum would kill servers that are only slow.
const (
	minHung = 5 * time.Second
	maxHung = time.Hour
)

func readSwitch(m *mapping) switchValues {
	return switchValues{
		needVote:         m.boolean("need_vote"),
		voteApproveRatio: m.integer("vote_approve_ratio"),
		needLoadCheck:    m.boolean("need_load_check"),
		safeLoad:         readSafeLoad(m),
		needBinlogCheck:  m.boolean("need_binlog_check"),
		safeBinlogDelay:  m.integer("safe_binlog_delay"),
		binlogWaitTime:   m.duration("binlog_wait_time"),
		frequency:        m.duration("frequency"),
		pingInterval:     m.duration("backend_ping_interval"),
		pingCount:        m.integer("backend_ping_count"),
		drainTimeout:     m.duration("drain_timeout"),
		fenceTimeout:     m.duration("fence_timeout"),
		holdTimeout:      m.duration("hold_timeout"),
		maxHeld:          m.integer("max_held"),
		maxHeldBytes:     m.integer("max_held_bytes"),
		autoFailover:     m.boolean("auto_failover"),
		policy:           readPolicy(m),
		prefer:           readCandidates(m, "prefer"),
		never:            readCandidates(m, "never"),
		safeLag:          m.duration("safe_lag"),
		autoAckAfter:     m.duration("auto_ack_after"),
		failoversPerHour: m.integer("failovers_per_hour"),
		failsafe:         m.boolean("failsafe"),
		hungAfter:        readHungAfter(m),
		autoClone:        m.boolean("auto_clone"),
		cloneAlone:       m.boolean("clone_alone"),
		writeAlone:       m.boolean("write_alone"),
		crossZoneAck:     m.boolean("cross_zone_ack"),
		verifyEvery:      m.duration("verify_every"),
	}
}

func readSafeLoad(m *mapping) optional[float64] {
	load := m.number("safe_load")
	if load.set && (load.value <= 0 || load.value > maxLoad) {
		m.fail("safe_load", "is %g; must be %s", load.value, m.key("safe_load").Range)
		return optional[float64]{}
	}
	return load
}

func readHungAfter(m *mapping) optional[time.Duration] {
	after := m.duration("hung_after")
	if after.set && after.value > 0 && after.value < minHung {
		m.fail("hung_after", "is %s; must be %s", formatDuration(after.value), m.key("hung_after").Range)
		return optional[time.Duration]{}
	}
	return after
}

func readPolicy(m *mapping) optional[string] {
	policy, ok := m.text("policy")
	if ok && policy != PolicyLossless && policy != PolicyAvailable {
		m.fail("policy", "must be %s", m.key("policy").Range)
		ok = false
	}
	return optional[string]{set: ok, value: policy}
}

// over fills the unset values of v from base.
func (v switchValues) over(base switchValues) switchValues {
	return switchValues{
		needVote:         v.needVote.over(base.needVote),
		voteApproveRatio: v.voteApproveRatio.over(base.voteApproveRatio),
		needLoadCheck:    v.needLoadCheck.over(base.needLoadCheck),
		safeLoad:         v.safeLoad.over(base.safeLoad),
		needBinlogCheck:  v.needBinlogCheck.over(base.needBinlogCheck),
		safeBinlogDelay:  v.safeBinlogDelay.over(base.safeBinlogDelay),
		binlogWaitTime:   v.binlogWaitTime.over(base.binlogWaitTime),
		frequency:        v.frequency.over(base.frequency),
		pingInterval:     v.pingInterval.over(base.pingInterval),
		pingCount:        v.pingCount.over(base.pingCount),
		drainTimeout:     v.drainTimeout.over(base.drainTimeout),
		fenceTimeout:     v.fenceTimeout.over(base.fenceTimeout),
		holdTimeout:      v.holdTimeout.over(base.holdTimeout),
		maxHeld:          v.maxHeld.over(base.maxHeld),
		maxHeldBytes:     v.maxHeldBytes.over(base.maxHeldBytes),
		autoFailover:     v.autoFailover.over(base.autoFailover),
		policy:           v.policy.over(base.policy),
		prefer:           v.prefer.over(base.prefer),
		never:            v.never.over(base.never),
		safeLag:          v.safeLag.over(base.safeLag),
		autoAckAfter:     v.autoAckAfter.over(base.autoAckAfter),
		failoversPerHour: v.failoversPerHour.over(base.failoversPerHour),
		failsafe:         v.failsafe.over(base.failsafe),
		hungAfter:        v.hungAfter.over(base.hungAfter),
		autoClone:        v.autoClone.over(base.autoClone),
		cloneAlone:       v.cloneAlone.over(base.cloneAlone),
		writeAlone:       v.writeAlone.over(base.writeAlone),
		crossZoneAck:     v.crossZoneAck.over(base.crossZoneAck),
		verifyEvery:      v.verifyEvery.over(base.verifyEvery),
	}
}

// resolve fills in the defaults. hold_timeout defaults to mustOutlast plus a margin, so it grows with those
// timeouts.
func (v switchValues) resolve() Switch {
	s := Switch{
		NeedVote:         v.needVote.or(true),
		VoteApproveRatio: int(v.voteApproveRatio.or(preset("switch.vote_approve_ratio"))),
		NeedLoadCheck:    v.needLoadCheck.or(false),
		SafeLoad:         v.safeLoad.or(0),
		NeedBinlogCheck:  v.needBinlogCheck.or(true),
		SafeBinlogDelay:  v.safeBinlogDelay.or(preset("switch.safe_binlog_delay")),
		BinlogWaitTime:   v.binlogWaitTime.or(presetTime("switch.binlog_wait_time")),
		Frequency:        v.frequency.or(presetTime("switch.frequency")),
		PingInterval:     v.pingInterval.or(presetTime("switch.backend_ping_interval")),
		PingCount:        int(v.pingCount.or(preset("switch.backend_ping_count"))),
		DrainTimeout:     v.drainTimeout.or(presetTime("switch.drain_timeout")),
		FenceTimeout:     v.fenceTimeout.or(presetTime("switch.fence_timeout")),
		MaxHeld:          int(v.maxHeld.or(preset("switch.max_held"))),
		MaxHeldBytes:     v.maxHeldBytes.or(preset("switch.max_held_bytes")),
		AutoFailover:     v.autoFailover.or(false),
		Policy:           v.policy.or(PolicyLossless),
		Prefer:           v.prefer.or(""),
		Never:            v.never.or(""),
		SafeLag:          v.safeLag.or(presetTime("switch.safe_lag")),
		AutoAckAfter:     v.autoAckAfter.or(presetTime("switch.auto_ack_after")),
		FailoversPerHour: int(v.failoversPerHour.or(0)),
		Failsafe:         v.failsafe.or(false),
		HungAfter:        v.hungAfter.or(presetTime("switch.hung_after")),
		AutoClone:        v.autoClone.or(false),
		CloneAlone:       v.cloneAlone.or(false),
		WriteAlone:       v.writeAlone.or(false),
		CrossZoneAck:     v.crossZoneAck.or(false),
		VerifyEvery:      v.verifyEvery.or(0),
	}
	s.HoldTimeout = v.holdTimeout.or(s.mustOutlast() + holdMargin)
	return s
}

// mustOutlast is how long writing can be stopped before a switch commits.
func (s Switch) mustOutlast() time.Duration {
	return s.DrainTimeout + s.FenceTimeout + s.BinlogWaitTime
}

// checkSwitch checks the values against each other. section is nil if the document omits it.
func checkSwitch(section *mapping, s Switch) {
	if section == nil {
		return
	}
	if s.NeedLoadCheck && s.SafeLoad == 0 && !section.has("safe_load") {
		section.fail("need_load_check", "is true, but there is no safe_load to compare with")
	}
	if s.HoldTimeout <= s.mustOutlast() {
		section.fail("hold_timeout", "is %s; must be above drain_timeout %s + fence_timeout %s + binlog_wait_time %s = %s, or held writes fail in a switch that works",
			formatDuration(s.HoldTimeout), formatDuration(s.DrainTimeout), formatDuration(s.FenceTimeout),
			formatDuration(s.BinlogWaitTime), formatDuration(s.mustOutlast()))
	}
	if !s.NeedVote && section.has("need_vote") {
		section.warnf(section.where("need_vote"), section.keyPath("need_vote"), "one proxy that cannot reach the primary is enough for a switch")
	}
}

func preset(path string) int64 { return keyByPath[path].preset }

func presetTime(path string) time.Duration { return time.Duration(keyByPath[path].preset) }
