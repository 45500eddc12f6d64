package lockgraph

import "slices"

// Blockers returns the lost sessions that a live one waits for, directly or through other waiters. Where the server does
// not name the holder, the suspects count only if none of them is live.
func Blockers(s Snapshot, live, lost func(session uint64) bool) []uint64 {
	g := newGraph(s)
	ahead := map[uint64][]uint64{}
	var waiters []uint64
	for id, edges := range g.edges {
		// A suspect that waits itself is not the head of the queue.
		unsure := slices.ContainsFunc(edges, func(e edge) bool { return e.Guess && live(e.holder) && g.edges[e.holder] == nil })
		for _, e := range edges {
			if !e.Guess || !unsure {
				ahead[id] = append(ahead[id], e.holder)
			}
		}
		if live(id) {
			waiters = append(waiters, id)
		}
	}
	return slices.DeleteFunc(reach(ahead, waiters), func(id uint64) bool { return !lost(id) })
}
