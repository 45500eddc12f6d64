package route

import (
	"math"
	"slices"
)

// The keepers rank the read servers by distance (api.ReadServer.Tier). The proxy applies that to those that can serve now.

// primaryTier returns the tier beyond which a read stays on the primary. There is none if the operator has left the
// primary out of the read list.
func (l *List) primaryTier() int {
	for i := range l.Servers {
		if s := &l.Servers[i]; s.Address == l.Primary.Address && s.Weight > 0 {
			return s.Tier
		}
	}
	return math.MaxInt
}

// nearest keeps the candidates of the lowest tier. found is not empty.
func nearest(found []candidate) []candidate {
	best := slices.MinFunc(found, func(a, b candidate) int { return a.tier - b.tier }).tier
	return slices.DeleteFunc(found, func(c candidate) bool { return c.tier > best })
}
