package fleet

import (
	"fmt"
	"time"
)

// stallInterval lies between two looks at the clock.
const stallInterval = 50 * time.Millisecond

// Stall is a time in which this program could not run. One that outlasts a lease explains a failover that no test has caused.
type Stall struct {
	Length time.Duration
	End    time.Time
}

// String gives the end in UTC, for a search in the logs.
func (s Stall) String() string {
	return fmt.Sprintf("the machine's longest stall was %v, until %s", s.Length.Round(time.Millisecond), s.End.UTC().Format("15:04:05.000Z"))
}

// StallDuring calls do, and returns the longest stall meanwhile.
func StallDuring(do func()) Stall {
	m := startStallMeter()
	defer m.stop()
	do()
	return m.longest()
}

// stallMeter measures how late a timer fires.
type stallMeter struct {
	ask    chan struct{} // closed to stop the meter
	answer chan Stall    // closed when it has stopped
}

func startStallMeter() *stallMeter {
	m := &stallMeter{ask: make(chan struct{}), answer: make(chan Stall)}
	go m.run(time.Now())
	return m
}

func (m *stallMeter) run(last time.Time) {
	defer close(m.answer)
	longest := Stall{End: last}
	for {
		var asked bool
		select {
		case <-time.After(stallInterval):
		case _, asked = <-m.ask:
			if !asked {
				return
			}
		}
		now := time.Now() // before the answer, because a test may fail at the very end of a stall
		if late := now.Sub(last) - stallInterval; late > longest.Length {
			longest = Stall{Length: late, End: now}
		}
		last = now
		if asked {
			m.answer <- longest
		}
	}
}

func (m *stallMeter) longest() Stall {
	m.ask <- struct{}{}
	return <-m.answer
}

func (m *stallMeter) stop() {
	close(m.ask)
	<-m.answer
}
