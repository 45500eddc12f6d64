//go:build race

package sim

import "time"

// raceEnabled: the tests run with the race detector.
const raceEnabled = true

// defaultBudget is how long TestSimulation takes further seeds.
const defaultBudget = 4 * time.Second
