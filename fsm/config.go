package fsm

import (
	"fmt"
	"slices"

	"github.com/hashicorp/go-memdb"
)

// Limits of configurations.
const (
	maxConfig     = 384 << 10 // bytes of the content
	maxVersions   = 200       // kept in each cluster; the oldest go first
	maxGroups     = 4096
	maxGroupSlots = 64
)

// PublishConfig makes a configuration live in its cluster. The leader has parsed and checked
// Content. Groups holds the parts that the state machine needs.
type PublishConfig struct {
	Cluster  string
	ConfigID string
	Previous string // the live version that the leader saw; empty for none
	Content  []byte
	Digest   string
	Author   string
	Comment  string
	Of       string
	Groups   []GroupSpec
	// Extended marks a Content that older keepers cannot parse, and would hand to proxies that refuse it. The field
	// only demands the feature level.
	Extended bool `level:"8"`
	// Routing does the same for the keys of level 13, such as pool.
	Routing bool `level:"13"`
	// Backup does the same for the section backup.
	Backup bool `level:"16"`
	// Sessions does the same for the keys of level 17, such as replay.
	Sessions bool `level:"17"`
	// Notify does the same for the list notify.
	Notify bool `level:"20"`
	// ServerSettings does the same for the section settings.
	ServerSettings bool `level:"20"`
	// MovedFrom and MovedTo say that one server has changed its address, and was not replaced by another.
	MovedFrom string `level:"20"`
	MovedTo   string `level:"20"`
	// TrustSetting demands the feature level for the setting log_bin_trust_function_creators.
	TrustSetting bool `level:"21"`
	// LaterValues does the same for settings such as binlog_expire_logs_seconds, and for values such as 1.5G and 14 days.
	LaterValues bool `level:"23"`
	// UnconfirmedRetention is that of Config.
	UnconfirmedRetention []string `level:"23"`
}

// GroupSpec is a host group as a configuration names it.
type GroupSpec struct {
	Name        string
	Datasources []string
	ActiveWrite int // primary of a new or returning group; ignored for a live group
	Settings    Settings
	Flavor      string `level:"12"` // as in the configuration, so that the key alone demands the feature level
	Authority   bool   `level:"20"` // it has the key tls_authority; the field only demands the feature level
}

func (*PublishConfig) commandType() Type { return typePublishConfig }

func (c *PublishConfig) apply(t *txn) ([]byte, *Refusal) {
	if !validName(c.Cluster, c.ConfigID) || len(c.Content) > maxConfig || max(len(c.Groups), len(c.UnconfirmedRetention)) > maxGroups {
		return nil, refuse(CodeConfigCheck, "a configuration needs a cluster and a version, at most %d bytes and %d host groups", maxConfig, maxGroups)
	}
	live := liveConfig(t.Txn, c.Cluster)
	row := &Config{
		Cluster: c.Cluster, ConfigID: c.ConfigID, Number: 1, Content: c.Content, Digest: c.Digest,
		Time: t.header.Time, Author: clip(c.Author), Comment: clip(c.Comment), Of: c.Of, UnconfirmedRetention: c.UnconfirmedRetention,
	}
	seen := ""
	if live != nil {
		seen, row.Number = live.ConfigID, live.Number+1
	}
	if seen != c.Previous {
		return nil, refuse(CodeStaleGeneration, "the live version is %q, not %q: it was published meanwhile", seen, c.Previous)
	}
	if r := t.moveServer(c); r != nil {
		return nil, r
	}
	if r := t.applyGroups(c); r != nil {
		return nil, r
	}
	t.put(tableConfigs, row)
	for _, old := range all[Config](t.Txn, tableConfigs, key(c.Cluster)) {
		if row.Number-old.Number < maxVersions {
			break
		}
		t.drop(tableConfigs, old)
	}
	return []byte(row.ConfigID), nil
}

// applyGroups creates, re-maps and removes the cluster's host groups.
func (t *txn) applyGroups(c *PublishConfig) *Refusal {
	owner := map[string]string{} // datasource → group, of other clusters
	each(t.Txn, tableGroups, nil, func(g *HostGroup) bool {
		if g.Cluster != c.Cluster && !g.Removed {
			for _, a := range g.Datasources {
				owner[a] = g.Name
			}
		}
		return true
	})
	named := map[string]bool{}
	for _, spec := range c.Groups {
		if named[spec.Name] || !validName(spec.Name) {
			return refuse(CodeConfigCheck, "host group %q: its name is empty, too long or there twice", spec.Name)
		}
		named[spec.Name] = true
		if len(spec.Datasources) == 0 || len(spec.Datasources) > maxGroupSlots {
			return refuse(CodeConfigCheck, "host group %s: %d datasources, want 1 to %d", spec.Name, len(spec.Datasources), maxGroupSlots)
		}
		for _, a := range spec.Datasources {
			if g, ok := owner[a]; ok {
				return refuse(CodeConfigCheck, "datasource %s is in host groups %s and %s: a server belongs to one group", a, g, spec.Name)
			}
			owner[a] = spec.Name
		}
		if r := t.applyGroup(c.Cluster, spec); r != nil {
			return r
		}
	}
	for _, g := range all[HostGroup](t.Txn, tableGroups, nil) {
		if g.Cluster != c.Cluster || g.Removed || named[g.Name] {
			continue
		}
		if g.OpenSwitch != "" {
			return refuse(CodeSwitchInProgress, "host group %s cannot be removed while switch %s is open", g.Name, g.OpenSwitch)
		}
		if g.Rewind.IsOpen() {
			return errRewinding(g)
		}
		if g.IsFrozen() {
			return refuse(CodeGroupFrozen, "host group %s cannot be removed while it is frozen: %s", g.Name, g.Frozen)
		}
		gone := *g
		gone.Removed = true
		t.put(tableGroups, &gone)
	}
	return nil
}

// applyGroup creates or updates one group. The primary stays the same server, even if its index
// changes.
func (t *txn) applyGroup(cluster string, spec GroupSpec) *Refusal {
	old := first[HostGroup](t.Txn, tableGroups, key(spec.Name))
	if old != nil && !old.Removed && old.Cluster != cluster {
		return refuse(CodeConfigCheck, "host group %s belongs to cluster %s: choose another name", spec.Name, old.Cluster)
	}
	if flavor := spec.storedFlavor(); flavor != "" && flavor != FlavorMySQL {
		return refuse(CodeConfigCheck, "host group %s: no flavor %q", spec.Name, clip(flavor))
	}
	if old == nil || old.Removed {
		if spec.ActiveWrite < 0 || spec.ActiveWrite >= len(spec.Datasources) {
			return refuse(CodeConfigCheck, "host group %s: active_write %d, want 0 to %d", spec.Name, spec.ActiveWrite, len(spec.Datasources)-1)
		}
		if primary := spec.Datasources[spec.ActiveWrite]; slices.Contains(spec.Settings.Observers, primary) {
			return refuse(CodeConfigCheck, "host group %s: its primary %s is in observers; change active_write or observers", spec.Name, primary)
		}
		if primary := spec.Datasources[spec.ActiveWrite]; old != nil && old.History.Abandons(primary) { // R31
			return refuse(CodeConfigCheck, "host group %s: %s cannot be its primary, because %s; change active_write or the group's name",
				spec.Name, primary, WhyApart(ApartAbandoned))
		}
		if r := t.checkRenamed(spec); r != nil {
			return r
		}
		g := &HostGroup{Name: spec.Name, Step: StepIdle}
		if old != nil { // generations are never reused
			g = new(HostGroup)
			*g = *old
			g.Generation++
			g.Committed, g.Step, g.Removed = g.Generation, StepIdle, false
			g.Recorded, g.RecordVersion, g.Degraded = nil, t.index, Degraded{}
			g.HandsOff, g.ZonesRelaxed, g.Rewind, g.Loss = nil, Hold{}, Rewind{}, Loss{}
			g.AloneAllowed, g.StandIns = Hold{}, nil
			g.restart(t.index)
			t.noteGap(g)
		}
		g.Cluster, g.Datasources, g.Writable, g.Settings = cluster, spec.Datasources, spec.ActiveWrite, spec.Settings
		g.Flavor = spec.storedFlavor()
		t.put(tableGroups, g)
		return nil
	}
	g := *old
	if r := t.changeFlavor(&g, spec); r != nil {
		return r
	}
	if !slices.Equal(old.Datasources, spec.Datasources) {
		if old.OpenSwitch != "" {
			return refuse(CodeSwitchInProgress, "the datasources of host group %s cannot change while switch %s is open", spec.Name, old.OpenSwitch)
		}
		if old.Rewind.Undecided() {
			return errRewinding(old)
		}
		if gone := slices.IndexFunc(old.Datasources, func(a string) bool { return !slices.Contains(spec.Datasources, a) }); old.IsFrozen() && gone >= 0 {
			return refuse(CodeGroupFrozen, "host group %s is frozen: %s cannot leave it, its agent may know who the primary is", spec.Name, old.Datasources[gone])
		}
		writable := old.Primary()
		if g.Writable = slices.Index(spec.Datasources, writable); g.Writable < 0 {
			return refuse(CodeConfigCheck, "host group %s: %s is the writable datasource; switch away from it before you remove it", spec.Name, writable)
		}
		// The indexes have changed, so a new generation invalidates earlier orders.
		g.Generation++
		g.Step = StepIdle
		g.Datasources = spec.Datasources
		t.recordDatasources(&g)
		clonesAlone := len(old.Recorded) == 0 && spec.Settings.CloneAlone
		if len(old.Datasources) == 1 && (clonesAlone || spec.Settings.WriteAlone) {
			g.Degraded = Degraded{Since: max(t.header.Time, 1), Why: "its first replica has not caught up yet", By: byFirstReplica, Index: t.index}
		}
	}
	g.Settings = spec.Settings
	g.configureAlone()
	if old.KeepsWrites() && !g.KeepsWrites() {
		t.noteGap(&g)
	}
	if r := t.configureApart(old, &g); r != nil {
		return r
	}
	t.put(tableGroups, &g)
	return nil
}

// liveConfig is the newest version of a cluster, nil when there is none.
func liveConfig(tx *memdb.Txn, cluster string) *Config {
	row, err := tx.Last(tableConfigs, "id_prefix", key(cluster))
	if err != nil {
		panic(fmt.Sprintf("fsm: read %s: %v", tableConfigs, err)) // a bug: the schema is fixed
	}
	if row == nil {
		return nil
	}
	return row.(*Config)
}
