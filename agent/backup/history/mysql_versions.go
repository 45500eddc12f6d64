package history

import (
	"fmt"

	"github.com/zerokeeper/zero/transport/gtid"
)

// versions tells apart two transactions with one GTID by their writers. An operator skips a transaction on a replica with an
// empty one under its GTID, and hides an errant transaction with an empty one on the primary. Neither log may fill a gap in the other.
type versions struct {
	chosen    map[uint32]gtid.Set // by writer
	contested gtid.Set            // a log has these from another writer
}

// choose puts the transactions of a part on the path.
func (v *versions) choose(at part) {
	if v.chosen == nil {
		v.chosen = map[uint32]gtid.Set{}
	}
	v.chosen[at.Writer] = v.chosen[at.Writer].Union(at.share)
}

// fromOtherWriters returns the transactions of a part that the path has from another writer, and notes them as contested.
func (v *versions) fromOtherWriters(at part) (set gtid.Set) {
	for writer, chosen := range v.chosen {
		if writer != at.Writer {
			set = set.Union(at.share.Intersect(chosen))
		}
	}
	v.contested = v.contested.Union(set)
	return set
}

// doubts warns of the contested transactions among those that did not come from the primary's log.
func (v *versions) doubts(secondhand gtid.Set) []string {
	both := v.contested.Intersect(secondhand)
	if both.Empty() {
		return nil
	}
	return []string{fmt.Sprintf("the servers' logs have different transactions under %.200s, and the primary's log does not decide: "+
		"the result may have an empty one in place of a write, or a write that the primary never had", both)}
}
