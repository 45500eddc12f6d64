package full

import (
	"slices"
	"time"
)

// olderThanNeeded returns the backups before base, except those that an abandoned history needs for the times after the cutoff.
func (c Catalog) olderThanNeeded(base Manifest, cutoff time.Time) []Manifest {
	needed := []string{base.ID}
	for _, r := range c.Rewinds() {
		if own, ok := c.Base(c.Line(r.Abandoned.Position()), cutoff); ok && r.Abandoned.Time.After(cutoff) {
			needed = append(needed, own.ID)
		}
	}
	return c.Backups[:slices.IndexFunc(c.Backups, func(m Manifest) bool { return slices.Contains(needed, m.ID) })]
}
