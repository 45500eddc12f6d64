package model

import "slices"

// Small is a model of one rule, apart from the steps of a switch. Its search takes seconds at most.
type Small struct {
	Rule    string
	Mutants []string
	// Search visits every state, without the named guard. It returns the first violation and a shortest way to it.
	Search func(without string) (states int, wrong string, way []string)
}

// SmallModels returns the models of R4's delayed hold, of R12d, of R18g, of R19's catch-up, of R27's parking, of R28 to R30, of MySQL's rules, and of the rules from R35 on.
func SmallModels() []Small {
	return []Small{
		{"R4", delayedHoldGuards, func(without string) (int, string, []string) {
			return explore(delayedHoldState{}, delayedHoldSteps(without))
		}},
		{"R12d", longWorkGuards, func(without string) (int, string, []string) { return explore(longWorkState{}, longWorkSteps(without)) }},
		{"R19", catchUpGuards, func(without string) (int, string, []string) { return explore(firstCatchUpState, catchUpSteps(without)) }},
		{"R27", parkingGuards, func(without string) (int, string, []string) { return explore(parkingState{}, parkingSteps(without)) }},
		{"R28", strangerGuards, func(without string) (int, string, []string) { return explore(strangerState{}, strangerSteps(without)) }},
		{"R29", restartGuards, func(without string) (int, string, []string) { return explore(firstRestartState, restartSteps(without)) }},
		{"R30", zoneGuards, func(without string) (int, string, []string) { return explore(zoneState{}, zoneSteps(without)) }},
		{"R32-R34", slices.Concat(shutdownGuards, setGuards, recoveryGuards), func(without string) (int, string, []string) {
			return explore(firstSetState, setSteps(without))
		}},
		{"R35", tryGuards, func(without string) (int, string, []string) { return explore(tryState{}, trySteps(without)) }},
		{"R36", powerGuards, func(without string) (int, string, []string) { return explore(powerState{}, powerSteps(without)) }},
		{"R18g", openedGuards, func(without string) (int, string, []string) { return explore(firstOpenedState, openedSteps(without)) }},
		{"R37", releasedGuards, func(without string) (int, string, []string) { return explore(releasedState{}, releasedSteps(without)) }},
		{"R38", filterGuards, func(without string) (int, string, []string) { return explore(filterState{}, filterSteps(without)) }},
		{"R39", confirmedGuards, func(without string) (int, string, []string) {
			return explore(confirmedState{}, confirmedSteps(without))
		}},
		{"R40", outcomeGuards, func(without string) (int, string, []string) { return explore(outcomeState{}, outcomeSteps(without)) }},
		{"R43", pendingGuards, func(without string) (int, string, []string) { return explore(pendingState{}, pendingSteps(without)) }},
		{"R44", aloneGuards, func(without string) (int, string, []string) { return explore(aloneState{}, aloneSteps(without)) }},
		{"R48", moveGuards, func(without string) (int, string, []string) { return explore(firstSitesState(without), sitesSteps(0)) }},
		{"R50", lostSiteGuards, func(without string) (int, string, []string) { return explore(firstSitesState(without), sitesSteps(2)) }},
		{"R53", backlogGuards, func(without string) (int, string, []string) { return explore(backlogState{}, backlogSteps(without)) }},
		{"R52", returningGuards, func(without string) (int, string, []string) {
			return explore(returningState{}, returningSteps(without))
		}},
	}
}

// judged is a state that knows its own violation, or "".
type judged interface {
	comparable
	violated() string
}

// steps offers each step that may follow a state. f changes a copy of that state.
type steps[S judged] func(s S, step func(may bool, what string, f func(n *S)))

// explore searches breadth first.
func explore[S judged](start S, next steps[S]) (states int, wrong string, way []string) {
	type visit struct {
		state S
		from  int
		by    string
	}
	queue, seen := []visit{{state: start}}, map[S]bool{start: true}
	for i := 0; i < len(queue); i++ {
		s := queue[i].state
		if wrong = s.violated(); wrong != "" {
			for at := i; at > 0; at = queue[at].from {
				way = append(way, queue[at].by)
			}
			slices.Reverse(way)
			break
		}
		next(s, func(may bool, what string, f func(n *S)) {
			if !may {
				return
			}
			n := s
			f(&n)
			if !seen[n] {
				seen[n] = true
				queue = append(queue, visit{n, i, what})
			}
		})
	}
	return len(queue), wrong, way
}
