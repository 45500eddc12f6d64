package model

// This file models failsafe around the end of a switch (R18g). Generation 1 moves the primary from server 0 to server 1, and
// generation 2 from there to server 2. Everybody hears of each step separately, and the keepers may die at any step.
// The large model has the clocks. Here a promise and the leases behind it end together.

var openedGuards = []string{
	"LaterStepPromises",   // a replica at the last step promises a new primary that has missed that step
	"EarlierStepPromises", // so does a replica that has not heard of the commit
	"LentAtProxysStep",    // a lent lease carries the proxy's step if that is higher
	"OnlyOnceOpened",      // steps count for a primary that the generation has not promoted
	"OnlyThatGeneration",  // a higher generation refuses, as ever
}

// A stamp is a number here, with four steps in each generation.
const (
	atRequested = iota
	atPrepared
	atCommitted
	atLastStep
	stepsEach
)

const openedProxy = 3 // follows the three agents in Heard

type openedState struct {
	Keepers  uint8    // the stamp in the log
	Heard    [4]uint8 // the highest stamp of each agent, and of the proxy
	Opened   [3]bool  // the server has been writable under a keeper's lease
	Failsafe [3]bool  // the server holds the promises of both others
	Lent     [3]bool  // the proxy writes to the server on a lent lease
	Gone     bool     // no keeper answers
	Refused  bool     // failsafe failed for a primary that had opened, although no later switch had begun
}

var firstOpenedState = openedState{Keepers: atLastStep, Heard: [4]uint8{atLastStep, atLastStep, atLastStep, atLastStep}, Opened: [3]bool{true}}

// primaryAt returns the primary of the last commit up to a stamp.
func primaryAt(stamp uint8) uint8 { return (stamp - atCommitted) / stepsEach }

func (s openedState) violated() string {
	for i := range primaryAt(s.Keepers) {
		if s.Failsafe[i] || s.Lent[i] {
			return "S5: a failsafe lease of the old primary outlasts the commit point"
		}
	}
	if s.Refused {
		return "R18g: differing steps of one generation end failsafe after the new primary has opened"
	}
	return ""
}

// alike reports whether steps no longer count between the primary i and somebody at that stamp.
func (s openedState) alike(i, stamp uint8, without string) bool {
	generation := s.Heard[i] / stepsEach
	opened := generation == i && s.Opened[i] || without == "OnlyOnceOpened"
	return opened && (stamp/stepsEach == generation || without == "OnlyThatGeneration")
}

// allPromise reports whether both other agents promise the agent i.
func (s openedState) allPromise(i uint8, without string) bool {
	for j, stamp := range s.Heard[:openedProxy] {
		alike := s.alike(i, stamp, without)
		switch {
		case uint8(j) == i:
		case primaryAt(stamp) == uint8(j) && stamp%stepsEach != atPrepared, // it takes itself for the primary
			stamp > s.Heard[i] && (!alike || without == "LaterStepPromises"),
			stamp%stepsEach == atPrepared && (!alike || without == "EarlierStepPromises"):
			return false
		}
	}
	return true
}

func openedSteps(without string) steps[openedState] {
	return func(s openedState, step func(bool, string, func(*openedState))) {
		generation, at := s.Keepers/stepsEach, s.Keepers%stepsEach
		advance := func(n *openedState) { n.Keepers++ }
		step(true, "the keepers die or return", func(n *openedState) { n.Gone = !s.Gone })
		if !s.Gone {
			step(at >= atCommitted && generation < 2, "a switch is requested", func(n *openedState) { n.Keepers = (generation + 1) * stepsEach })
			step(at == atRequested && s.Failsafe == [3]bool{}, "the candidate is prepared, after its promise has ended", func(n *openedState) {
				n.Keepers, n.Heard[generation] = s.Keepers+1, s.Keepers+1
			})
			step(at == atPrepared, "the switch commits", advance)
			step(at == atCommitted && s.Heard[generation] == s.Keepers, "the new primary opens", func(n *openedState) { n.Opened[generation] = true })
			step(at == atCommitted && s.Opened[generation], "the switch takes its last step", advance)
			for i, who := range []string{"agent 0", "agent 1", "agent 2", "the proxy"} {
				step(true, who+" hears the keepers", func(n *openedState) { n.Heard[i] = s.Keepers })
			}
		}
		for index, who := range []string{"agent 0", "agent 1", "agent 2"} {
			i := uint8(index)
			asks := primaryAt(s.Heard[i]) == i && s.Heard[i]%stepsEach != atPrepared
			owed := s.Gone && generation == i && s.Opened[i] && min(s.Heard[0], s.Heard[1], s.Heard[2]) > i*stepsEach // all took part in the switch
			step(asks, who+" asks for promises", func(n *openedState) {
				all := s.allPromise(i, without)
				n.Failsafe[i], n.Refused = s.Failsafe[i] || all, owed && !all
			})
			step(asks && s.Failsafe[i], "the proxy borrows from "+who, func(n *openedState) {
				if stamp := s.Heard[openedProxy]; stamp <= s.Heard[i] || s.alike(i, stamp, without) && without != "LentAtProxysStep" {
					n.Lent[i], n.Heard[openedProxy] = true, max(stamp, s.Heard[i])
				} else {
					n.Refused = owed
				}
			})
			step(s.Failsafe[i], "the promises to "+who+" end", func(n *openedState) { n.Failsafe[i], n.Lent[i] = false, false })
		}
	}
}
