package health

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/cluster/keeper/tasks"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/finding"
)

// The gauges that only the leader exports. docs/reference/metrics.md lists the values of their labels.
var (
	metricPrimary         = groupMetric("zero_keeper_group_primary_info", "Always 1; the label names the recorded primary.", "primary")
	metricGeneration      = groupMetric("zero_keeper_group_generation", "Generation of the host group.")
	metricFrozen          = groupMetric("zero_keeper_group_frozen", "1 while the host group takes no writes because its primary is unknown.")
	metricDegraded        = groupMetric("zero_keeper_group_degraded", "1 while the primary may have commits that no replica has.")
	metricMaintenance     = groupMetric("zero_keeper_group_maintenance", "1 while automatic failover of the host group is paused.")
	metricReplicas        = groupMetric("zero_keeper_group_replicas", "Replicas that are full members of the host group's record.")
	metricWritesBlocked   = groupMetric("zero_keeper_group_writes_blocked", "1 while the primary takes no writes for this reason.", "reason")
	metricFailoverRefused = groupMetric("zero_keeper_group_failover_refused", "1 while an automatic failover would be refused for this reason.", "reason")
	metricAgentUp         = groupMetric("zero_keeper_agent_up", "1 when the leader heard the server's agent within one lease.", "datasource")
	metricRebuildNeeded   = groupMetric("zero_keeper_group_rebuilds_needed", "Servers that cannot rejoin and are not being rebuilt.")
	metricBackupFailed    = groupMetric("zero_keeper_group_backup_failed", "1 when the host group's last full backup did not succeed.")
	metricLag             = groupMetric("zero_keeper_replica_lag_seconds", "How far the replica is behind its source, beyond its chosen delay.", "datasource")
	metricArchiveAge      = groupMetric("zero_keeper_group_archive_age_seconds", "Every transaction of the host group that is older than this is archived.")
	metricFinding         = groupMetric("zero_keeper_finding", "Always 1; the labels name a finding of zeroctl status.", "kind", "severity", "subject")

	metricProxies         = prometheus.NewDesc("zero_keeper_proxies", "Registered proxies, by status.", []string{"config_name", "status"}, nil)
	metricProxiesOutdated = prometheus.NewDesc("zero_keeper_proxies_outdated", "Running proxies that do not use the live configuration.", []string{"config_name"}, nil)
)

func groupMetric(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, append([]string{"host_group"}, labels...), nil)
}

// Collector exports the zero_keeper_* metrics. Its counters start at this call.
//
// A scrape reads only memory: the replicated state and the last heartbeats.
// Gauges are computed for each scrape, so no gauge outlives its cause or the leader's term.
func (r *Reporter) Collector() prometheus.Collector {
	return &collector{r: r, counts: switchCounts{since: r.Env.Now().UnixNano()}}
}

type collector struct {
	r      *Reporter
	counts switchCounts
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		metricPrimary, metricGeneration, metricFrozen, metricDegraded, metricMaintenance, metricReplicas, metricWritesBlocked, metricFailoverRefused,
		metricAgentUp, metricRebuildNeeded, metricBackupFailed, metricProxies, metricProxiesOutdated, metricLag, metricArchiveAge, metricFinding,
		metricVolumeUsed, metricVolumeFree, metricVolumeInodes, metricVolumeFullIn, metricVolumeContent,
		metricProven, metricDrillFailed, metricDrillOverdue, metricArchiveGap, metricVerified, metricDiffers, metricDrifted, metricSiteRole, metricSiteLag,
		metricSwitches, metricSwitchOpen, metricSwitchEnded, metricLastSwitch, metricLastDuration, metricLastBlackout, metricHookRuns, metricHookFailed,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	state, records := c.counts.export(out, c.r.Env.Store, c.r.Hooks)
	if c.r.Env.Leads() != nil {
		return
	}
	for _, g := range state.Groups() {
		c.group(out, state, g)
		c.restores(out, g)
		c.site(out, state, g)
		c.comparisons(out, state, g)
		c.writesBlocked(out, state, g)
		c.failoverRefused(out, state, g)
		c.switches(out, state, g)
	}
	c.history(out, state, records)
	c.proxies(out, state)
	c.disks(out, state)
	for _, f := range c.r.findings(state) {
		samples(out).gauge(metricFinding, 1, f.Group, f.Kind, string(f.Severity), f.Subject)
	}
}

// samples receives the series of one scrape.
type samples chan<- prometheus.Metric

func (out samples) gauge(d *prometheus.Desc, value float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}

func (out samples) counter(d *prometheus.Desc, value float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, value, labels...)
}

func (out samples) flag(d *prometheus.Desc, on bool, labels ...string) {
	value := 0.0
	if on {
		value = 1
	}
	out.gauge(d, value, labels...)
}

func (c *collector) group(out samples, state *fsm.State, g *fsm.HostGroup) {
	out.gauge(metricPrimary, 1, g.Name, g.Primary())
	out.gauge(metricGeneration, float64(g.Generation), g.Name)
	out.flag(metricFrozen, g.IsFrozen(), g.Name)
	out.flag(metricDegraded, g.Degraded.On(), g.Name)
	out.flag(metricMaintenance, g.Maintenance.Active(c.r.Env.Now().UnixNano()), g.Name)
	members := 0.0
	for i, address := range g.Datasources {
		if i != g.Writable && g.Replica(address) == fsm.ReplicaMember {
			members++
		}
		// A new leader has heard no agent yet. The recorded status counts during its first lease.
		beat := c.r.Presence.Agent(address)
		row := state.Agent(address)
		out.flag(metricAgentUp, row != nil && row.Status == fsm.StatusUp && !beat.Silent, g.Name, address)
		if lag := unchosenLag(beat); lag != nil {
			out.gauge(metricLag, fromMS(*lag).Seconds(), g.Name, address)
		}
	}
	if age := c.r.archiveAge(g); age != nil {
		out.gauge(metricArchiveAge, fromMS(*age).Seconds(), g.Name)
	}
	out.gauge(metricReplicas, members, g.Name)
	broken, backupFailed := tasks.Health(c.r.Env, state, g)
	out.gauge(metricRebuildNeeded, float64(broken), g.Name)
	out.flag(metricBackupFailed, backupFailed, g.Name)
}

func (c *collector) writesBlocked(out samples, state *fsm.State, g *fsm.HostGroup) {
	primary := c.r.Survey.Diagnose(state, g)
	for reason, on := range map[string]bool{
		"gone":        primary.Gone,
		"unreachable": !primary.Gone && c.r.Survey.CutOff(state, g),
		"read_only":   !primary.Gone && primary.ReadOnly && g.Open(), // a switch or a freeze makes the primary read-only on purpose
		"no_ack":      c.r.Replicas.Stuck(state, g) != "",
	} {
		out.flag(metricWritesBlocked, on, g.Name, reason)
	}
}

func (c *collector) failoverRefused(out samples, state *fsm.State, g *fsm.HostGroup) {
	now := c.r.Env.Now().UnixNano()
	enabled := g.Settings.AutoFailover && g.Settings.EnableSwitch
	block := blockKind(viewPending(g, c.r.Env.Now()))
	last := state.Switch(g.LastSwitch)
	for reason, on := range map[string]bool{
		"disabled":       !enabled,
		"frozen":         g.IsFrozen(),
		"brake":          state.Brake().Active(now),
		"maintenance":    g.Maintenance.Active(now),
		"unacknowledged": block == finding.FailoverUnreviewed || block == finding.FailoverLimited,
		"rearming":       block == finding.FailoverRearming,
		"cooldown":       last != nil && last.Kind == fsm.KindFailover && g.CooldownLeft(now) > 0,
		"obstacle":       enabled && len(c.r.Survey.Obstacles(state, g)) > 0,
	} {
		out.flag(metricFailoverRefused, on, g.Name, reason)
	}
}

// proxies exports counts. Proxies in containers change their names, so a label with the name would have no bound.
func (c *collector) proxies(out samples, state *fsm.State) {
	clusters := map[string]bool{}
	for _, g := range state.Groups() {
		clusters[g.Cluster] = true
	}
	for name := range clusters {
		counts := map[string]float64{fsm.StatusReady: 0, fsm.StatusUp: 0, fsm.StatusLost: 0, fsm.StatusUnreg: 0}
		live, outdated := state.LiveConfig(name), 0.0
		for _, p := range state.Proxies(name) {
			if p.IsInstance() {
				continue
			}
			counts[p.Status]++
			if (p.Status == fsm.StatusUp || p.Status == fsm.StatusReady) && live != nil && p.ConfVersion != live.ConfigID {
				outdated++
			}
		}
		for status, n := range counts {
			out.gauge(metricProxies, n, name, status)
		}
		out.gauge(metricProxiesOutdated, outdated, name)
	}
}
