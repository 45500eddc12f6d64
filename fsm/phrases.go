package fsm

import (
	"fmt"
	"slices"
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

// rebuiltMeanwhile is the entry of VerifyRun.Skipped for a server that got new data during the run. Its Reason is a stored format.
func rebuiltMeanwhile(address string) Omission {
	return Omission{Name: address, Reason: "it was rebuilt during the comparison"}
}

// skipsRebuilt reports whether the run has left out a server because it was rebuilt meanwhile.
func (r VerifyRun) skipsRebuilt(address string) bool {
	return slices.Contains(r.Skipped, rebuiltMeanwhile(address))
}
