package full

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/transport/gtid"
)

// olderThanNeeded returns the backups before base, except those that an abandoned history needs for the times after the cutoff.
func (c Catalog) olderThanNeeded(base Manifest, cutoff time.Time) []Manifest {
	needed := []string{base.ID}
	for _, r := range c.Rewinds() {
		if own, ok := c.keptBase(c.PathTo(r.Abandoned.Set()), cutoff); ok && r.Abandoned.Time.After(cutoff) {
			needed = append(needed, own.ID)
		}
	}
	return c.Backups[:slices.IndexFunc(c.Backups, func(m Manifest) bool { return slices.Contains(needed, m.ID) })]
}

// expirable returns the segments that no kept backup needs. On MySQL, transactions that a failover lost count as covered
// by every backup. No later GTID set has them, so their files would otherwise never expire.
func (c Catalog) expirable(tip gtid.Set, kept []Manifest, cutoff time.Time) []backup.Segment {
	if !c.MySQL() {
		return expired(c.Segments, kept, cutoff)
	}
	var logged gtid.Set
	for _, s := range c.Segments {
		after, _ := gtid.Parse(s.After) // validated with the manifest
		logged = logged.Union(after)
	}
	lost := logged.Minus(tip)
	for _, r := range c.Rewinds() {
		if r.Abandoned.Time.After(cutoff) {
			lost = lost.Minus(r.Abandoned.Set())
		}
	}
	kept = slices.Clone(kept)
	for i, m := range kept {
		kept[i].GTID = m.Set().Union(lost).String()
	}
	return expired(c.Segments, kept, cutoff)
}
