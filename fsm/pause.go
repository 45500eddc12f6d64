package fsm

// Pause is what the times of a switch's steps do not say about the wait of its clients.
type Pause struct {
	Began         int64 // when the leader began to hold writes, in Unix nanoseconds; 0: with the step stopping
	CommitsWaited bool  // the step recovering ended before any replica acknowledged
}

// add takes what a step has found.
func (p *Pause) add(found Pause) {
	if found.Began != 0 {
		p.Began = found.Began
	}
	p.CommitsWaited = p.CommitsWaited || found.CommitsWaited
}
