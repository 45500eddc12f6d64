package fsm

import (
	"fmt"
	"strings"
)

// describe returns HostGroup.Thawed for a thaw in the given generation. NamedByOperator reads the text, so its spelling is a
// stored format.
func (c *ThawGroup) describe(generation uint64) string {
	return clip(fmt.Sprintf("by %s in generation %d, primary %s: %s", c.By, generation, c.Primary, c.Reason))
}

// NamedByOperator reports whether an operator's thaw has made the present primary. Only that thaw commits in its own generation.
func (g *HostGroup) NamedByOperator() bool {
	before, _, _ := strings.Cut(g.Thawed, ", primary ")
	return strings.HasSuffix(before, fmt.Sprint(" in generation ", g.Committed))
}
