package keeper

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/fsm"
)

// frozenProblems reports frozen groups and implausible stamps.
func (k *Keeper) frozenProblems(state *fsm.State, add func(format string, args ...any)) {
	for _, g := range state.Groups() {
		if g.IsFrozen() {
			text := fmt.Sprintf("host group %s is FROZEN, nobody may write to it: %s", g.Name, g.Frozen)
			if k.term.Load() != 0 { // only the leader knows
				if waits, _ := k.freezer.Progress(state, g); len(waits) > 0 {
					text += "; it waits for " + strings.Join(waits, "; ")
				}
			}
			add("%s", text)
		}
		for _, address := range g.Datasources {
			beat := k.presence.Agent(address)
			if s := beat.Stamp; beat.Heard && beat.HostGroup == g.Name {
				if ahead, sensible := g.Ahead(state.Epoch(), s.Epoch, s.Generation, s.Step); ahead && !sensible {
					add("the agent of %s says that it has seen the stamp %s of host group %s, which no restore explains; it obeys nothing lower: give it an empty data directory", address, s, g.Name)
				}
			}
		}
	}
}
