package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// patience bounds a wait for a daemon or the keepers, and copyPatience a wait that depends on the size of the data.
	patience     = 2 * time.Minute
	copyPatience = 72 * time.Hour
	// pollPause is the time between two looks.
	pollPause = 200 * time.Millisecond
)

// Refusal is the error of a command that has changed nothing. Its text has the remedy.
type Refusal struct{ err error }

func (r *Refusal) Error() string { return "nothing was changed: " + r.err.Error() }
func (r *Refusal) Unwrap() error { return r.err }

func refuse(format string, args ...any) error { return &Refusal{fmt.Errorf(format, args...)} }

// Session is how a command reaches its operator and the keepers.
type Session struct {
	DryRun bool
	Say    func(format string, args ...any) // prints a line of the plan or the progress
	// Confirm returns an error unless the operator answers yes.
	Confirm func(ctx context.Context, question string) error
	// Ask puts a question that --yes does not answer. It is nil if nobody can be asked.
	Ask func(ctx context.Context, question string) (bool, error)
	// Connect reaches keepers with an identity. Configured uses zeroctl's own settings, and its client is not closed here.
	Connect    func(keepers []string, identity *trust.Holder) (Keepers, error)
	Configured func() (Keepers, error)
	// Endpoints are zeroctl's --keepers, and the members that this host has learnt of.
	Endpoints []string
}

// Result is the outcome of a command, and its JSON.
type Result struct {
	dbserver.Survey
	Plan     []string      `json:"plan"` // the steps that were left to do
	Notes    []string      `json:"notes,omitempty"`
	Changed  bool          `json:"changed"`
	Findings []api.Finding `json:"findings,omitempty"` // what still keeps a complete fleet from being healthy
	Next     []string      `json:"next,omitempty"`
	Join     string        `json:"join,omitempty"` // the command for the next hosts
	Token    string        `json:"token,omitempty"`
	Expires  time.Time     `json:"expires,omitzero"`
}

func (r *Result) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

func (r *Result) next(format string, args ...any) {
	r.Next = append(r.Next, fmt.Sprintf(format, args...))
}

// step is one line of a plan. do must be safe to repeat, also after a kill at any point.
type step struct {
	name string // in the record
	text string
	do   func(context.Context) error
}

const goOn = "Go on?"

// propose shows the steps and the result's notes, and reports whether to carry them out.
func (s Session) propose(ctx context.Context, result *Result, title, question string, steps []step) (bool, error) {
	result.Plan = []string{}
	if len(steps) == 0 {
		s.Say("Nothing to do for %s.", title)
		return false, nil
	}
	s.Say("Plan for %s:", title)
	for i, one := range steps {
		result.Plan = append(result.Plan, one.text)
		s.Say("%3d. %s", i+1, one.text)
	}
	for _, note := range result.Notes {
		s.Say("Note: %s", note)
	}
	if s.DryRun {
		s.Say("This was a dry run, and nothing was changed.")
		return false, nil
	}
	err := s.Confirm(ctx, question)
	result.Changed = err == nil
	return result.Changed, err
}

// perform runs the steps in turn.
func (s Session) perform(ctx context.Context, steps []step) error {
	for i, one := range steps {
		s.Say("[%d/%d] %s", i+1, len(steps), one.name)
		if err := one.do(ctx); err != nil {
			return fmt.Errorf("step %d (%s) did not end, and the same command resumes there: %w", i+1, one.name, err)
		}
	}
	return nil
}

// host is one command's work on this host.
type host struct {
	Session
	*record
	fleet  fleet
	result Result
	place  place          // from this run's survey
	login  dbserver.Admin // with which that survey reads the server
}

func (s Session) on(r *record) *host {
	h := &host{Session: s, record: r}
	h.fleet.open = func() (Keepers, error) {
		identity, err := trust.Load(identityFile)
		if err != nil {
			return nil, err
		}
		return s.Connect(h.knownKeepers(), identity)
	}
	return h
}

// knownKeepers adds the keepers that have come or moved since the installation.
func (h *host) knownKeepers() []string {
	if !h.did(stepLast) || h.Leaving != nil {
		return h.Keepers
	}
	known := slices.Concat(h.Endpoints, h.Keepers)
	if h.has(api.RoleKeeper) { // it may lead at an address that nobody knows yet
		known = append(known, h.listen(api.RoleKeeper))
	}
	return slices.Compact(slices.Sorted(slices.Values(known)))
}

// recurringSteps are planned by what the fleet has, and not by the record.
var recurringSteps = []string{stepWriteAlone, stepServiceAddress, stepClientAddress, stepListProxies}

// carryOut proposes the steps that the record lacks, and records each one that ends.
func (h *host) carryOut(ctx context.Context, question string, steps []step) error {
	steps = slices.DeleteFunc(steps, func(s step) bool { return h.did(s.name) && !slices.Contains(recurringSteps, s.name) })
	if agreed, err := h.propose(ctx, &h.result, h.title(), question, steps); !agreed {
		return err
	}
	if err := os.MkdirAll(recordDir, 0o700); err != nil {
		return err
	}
	lock, err := durable.Lock(recordDir)
	if err != nil {
		return refuse("another zeroctl may be working on this host; let it end: %w", err)
	}
	defer lock.Close()
	if stored, err := readRecord(); err != nil {
		return err
	} else if stored != nil && (stored.Begun != h.Begun || !slices.Equal(stored.Done, h.Done)) {
		return refuse("another zeroctl has worked on this host since this plan was made: run the command again")
	}
	if err := h.sweep(); err != nil {
		return err
	}
	for i, s := range steps {
		steps[i].do = func(ctx context.Context) error {
			h.Begun = s.name
			if err := h.store(); err != nil {
				return err
			}
			if err := s.do(ctx); err != nil {
				return err
			}
			h.Done = append(h.Done, s.name)
			return h.store()
		}
	}
	return h.perform(ctx, steps)
}

// sweep removes the temporary files of an interrupted step, because one may hold a password or a key.
func (r *record) sweep() error {
	if r.Begun == "" || r.did(r.Begun) {
		return nil
	}
	written := []string{identityFile, settingsFile("*"), joinFile("*"), agentPasswordFile, replicationPasswordFile}
	if r.Begun == stepOptions || r.Begun == stepManage { // later the agent writes there too
		written = append(written, r.Server.Files()...)
	}
	for _, file := range written {
		remains, err := filepath.Glob(filepath.Join(filepath.Dir(file), "."+filepath.Base(file)+".[0-9]*"))
		for _, path := range remains {
			err = errors.Join(err, os.RemoveAll(path))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (h *host) title() string {
	if h.Server == nil {
		return fmt.Sprintf("%s (%s)", h.Name, h.IP)
	}
	return fmt.Sprintf("%s (%s, %s, version %s)", h.Name, h.Server.Address(), h.Unit, h.Server.Found.Variables["version"])
}

// final marks an error that waiting cannot mend.
type final struct{ error }

// await repeats try until it returns nil or a final error. After limit it returns the last error.
func await(ctx context.Context, limit time.Duration, try func() error) error {
	for end := time.Now().Add(limit); ; {
		err := try()
		if f, ok := errors.AsType[final](err); ok || err == nil {
			return f.error
		}
		if time.Now().After(end) {
			return fmt.Errorf("after %s: %w", limit, err)
		}
		if !wait.Sleep(ctx, pollPause) {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
}
