package clone

import (
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/wait"
)

// forgetTries is how often a clone tries its last step before it ends without it.
const forgetTries = 6

// forgetOldData clears the agent's files that described the replaced data. Call it once no undo can bring that data back.
// After forgetTries it leaves the step to tidy, and shows the cause in the status. It fails only if the agent stops.
func (r *Recipient) forgetOldData() error {
	err := r.forgetOnce()
	for try := 1; err != nil && try < forgetTries; try++ {
		r.cfg.Logger.Warn("the clone's last step is retried", "error", err)
		if !wait.Sleep(r.life, undoPause) {
			return err
		}
		err = r.forgetOnce()
	}
	if err != nil {
		unstored := r.journal.writeOrRepeat(func(rec *record) { rec.Replaced = true })
		r.cfg.Logger.Error(errUnforgotten.Error(), "error", also(err, unstored))
	}
	return nil
}

func (r *Recipient) forgetOnce() error {
	if err := statefile.Clear(r.cfg.StateDir, statefile.Clone); err != nil {
		return err
	}
	return r.journal.write(func(rec *record) { rec.Replaced = false })
}

// giveBack ends the agent's suspension, unless its files still describe the replaced data. A later attempt could otherwise
// clear what the agent has learnt about the new data.
func (r *Recipient) giveBack(resume func()) {
	if r.journal.read().Replaced {
		r.withheld = resume
		return
	}
	resume()
}

// forgetLate makes one more attempt for a clone that has ended without its last step.
func (r *Recipient) forgetLate() {
	if r.withheld == nil {
		return
	}
	r.starting.Lock() // the next clone must not be suspended before this one's suspension ends
	defer r.starting.Unlock()
	if err := r.forgetOnce(); err != nil {
		r.cfg.Logger.Error(errUnforgotten.Error(), "error", err)
		return
	}
	r.withheld()
	r.withheld = nil
}
