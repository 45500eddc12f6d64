package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// The default and the limits of the pause between two runs of a check.
const (
	DefaultEvery = 5 * time.Second
	MinEvery     = 100 * time.Millisecond
	MaxEvery     = 10 * time.Minute
)

const (
	limit      = 3 * time.Second        // of one run
	again      = time.Second            // the longest pause after an error
	remedied   = 2 * time.Second        // the longest pause after a finding
	look       = time.Second            // the longest pause between two searches for due checks
	pausedLook = 100 * time.Millisecond // that pause while due checks may not begin
	slowness   = 12                     // see Schedule.Rest
	seldomness = 6                      // see Check.Seldom
)

// Why a result is unknown, other than by an error of its check.
var (
	ErrNotYet   = errors.New("it has not been tried yet")
	ErrOutdated = errors.New("the last attempt is too old, or has not ended")
)

// ValidateEvery refuses a pause outside the limits. 0 stands for DefaultEvery.
func ValidateEvery(every time.Duration) error {
	if every != 0 && (every < MinEvery || every > MaxEvery) {
		return fmt.Errorf("a rehearsal every %s: want %s to %s", every, MinEvery, MaxEvery)
	}
	return nil
}

// Check is one thing to try.
type Check struct {
	Name        string // unique; names the thing for an operator, as in "the agent's account"
	Of, Address string // of a trial on another host: see [Trial]
	Input       string // what the result depends on; a change discards the result
	Seldom      bool   // the check costs others something, so a passed one waits six times as long
	Prompt      bool   // the check costs next to nothing, so it does not rest
	// Try returns what is wrong. An error means that Try could not find out.
	Try func(context.Context) ([]api.Finding, error)
}

// Result is what is known of a check.
type Result struct {
	Check
	Findings []api.Finding
	Unknown  error     // nil: Findings is all that is wrong
	Began    time.Time // of the run that gave this result; zero: none
}

// Schedule runs checks, each on its own goroutine, so that one which hangs delays no other.
type Schedule struct {
	every  time.Duration
	checks func() []Check
	paused func() bool

	wake chan struct{}

	mu      sync.Mutex // a leaf
	entries map[string]*entry
	resting bool
}

type entry struct {
	input   string
	result  Result
	running bool
	erred   bool      // the last run ended with an error
	due     time.Time // at the full rate
	slowDue time.Time // while the Schedule rests
	rested  bool      // its result is older than at the full rate
}

// New returns a Schedule that has tried nothing. checks lists what applies at the moment. No check begins while paused
// reports true. Both must be quick, and safe for concurrent use.
func New(every time.Duration, checks func() []Check, paused func() bool) *Schedule {
	return &Schedule{every: cmp.Or(every, DefaultEvery), checks: checks, paused: paused, entries: map[string]*entry{}, wake: make(chan struct{}, 1)}
}

// Run runs the checks until ctx ends, and waits for them.
func (s *Schedule) Run(ctx context.Context) {
	var runs sync.WaitGroup
	defer runs.Wait()
	for ctx.Err() == nil {
		due, pause := s.due(s.checks())
		if len(due) > 0 && s.paused() {
			due, pause = nil, pausedLook
		}
		for _, c := range due {
			e := s.begin(c)
			runs.Go(func() { s.run(ctx, c, e) })
		}
		select {
		case <-ctx.Done():
		case <-s.wake:
		case <-time.After(pause):
		}
	}
}

// Rest makes passed checks wait twelve times the interval. Rest(false) repeats at once those that have waited longer than usual.
func (s *Schedule) Rest(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.resting && !on {
		for _, e := range s.entries {
			e.rested = e.running || time.Now().After(e.due)
		}
		s.poke()
	}
	s.resting = on
}

// rested reports whether a result may be older than at the full rate.
func (s *Schedule) rested() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		if e.rested {
			return true
		}
	}
	return s.resting
}

// poke makes Run search for due checks.
func (s *Schedule) poke() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// due returns the checks that should begin now, and how long Run may sleep.
// It drops the result of a check that is missing from checks, or whose Input has changed.
func (s *Schedule) due(checks []Check) (due []Check, pause time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	inputs := make(map[string]string, len(checks))
	for _, c := range checks {
		inputs[c.Name] = c.Input
	}
	maps.DeleteFunc(s.entries, func(name string, e *entry) bool {
		input, applies := inputs[name]
		return !e.running && (!applies || input != e.input)
	})
	pause = wait.UntilTick(look)
	for _, c := range checks {
		switch e := s.entries[c.Name]; {
		case e != nil && e.running:
		case e == nil || s.left(e) <= 0:
			due = append(due, c)
		default:
			pause = min(pause, s.left(e))
		}
	}
	return due, pause
}

// left is the time until a check is due. The caller holds mu.
func (s *Schedule) left(e *entry) time.Duration {
	if s.resting {
		return time.Until(e.slowDue)
	}
	return time.Until(e.due)
}

func (s *Schedule) begin(c Check) *entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[c.Name]
	if e == nil {
		e = &entry{input: c.Input, result: Result{Check: c, Unknown: ErrNotYet}}
		s.entries[c.Name] = e
	}
	e.running = true
	return e
}

func (s *Schedule) run(ctx context.Context, c Check, e *entry) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	findings, err := c.Try(ctx)
	pause, slowPause := s.pause(c), slowness*s.every
	switch {
	case err != nil:
		pause = min(pause, again)
		slowPause = pause
	case len(findings) > 0:
		pause = min(pause, remedied)
		slowPause = pause
	case c.Prompt:
		slowPause = pause
	}
	defer s.poke()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil || e.erred || e.result.Unknown != nil { // one error may be a moment's trouble
		e.result = Result{Check: c, Findings: findings, Unknown: err, Began: began}
	}
	e.running, e.erred, e.rested = false, err != nil, false
	e.due, e.slowDue = time.Now().Add(pause), time.Now().Add(slowPause)
}

func (s *Schedule) pause(c Check) time.Duration {
	if c.Seldom {
		return seldomness * s.every
	}
	return s.every
}

// Results returns a result for each check that applies, in their order. It waits for no check.
func (s *Schedule) Results() []Result {
	checks := s.checks()
	results := make([]Result, len(checks))
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, c := range checks {
		e := s.entries[c.Name]
		if e == nil || e.input != c.Input {
			results[i] = Result{Check: c, Unknown: ErrNotYet}
			s.poke()
			continue
		}
		results[i] = e.result
		pause := s.pause(c)
		if s.resting || e.rested {
			pause = slowness * s.every
		}
		if e.result.Unknown == nil && time.Since(e.result.Began) > pause+3*limit+again { // its own run, and two that time out
			results[i].Unknown = ErrOutdated
		}
	}
	return results
}
