package clone

import (
	"errors"
	"time"
)

// Errors of a Recipient.
var (
	ErrBusy       = errors.New("another clone is running")
	ErrNotEmpty   = errors.New("recipient is not empty")
	ErrRefused    = errors.New("clone refused")
	ErrBadRequest = errors.New("bad clone request")
	ErrUnknown    = errors.New("no such clone")
	ErrFailed     = errors.New("clone failed")

	errCancelled   = errors.New("cancelled by request")
	errInterrupted = errors.New("the agent stopped during the clone")
	errUnforgotten = errors.New("the server takes no part until its agent can clear the files about the old data: make the agent's --data writable")
)

// Request asks for a clone.
type Request struct {
	ID       string // empty: generated
	Donor    string // host:port of a server; empty: the keepers choose
	External bool   // use Config.External instead of Donor
	Force    bool   // replace a server that has data, or that does not answer
	Urgent   bool   // the group's writes wait for this clone, so the donor's rate does not apply
	// DeleteFirst says whether a server without room for two copies may delete its own; see api.CloneDatasourceRequest.
	DeleteFirst string
}

// State says whether a clone runs, or how it ended. The state is empty before the first clone.
type State string

// The states.
const (
	Running   State = "running"
	Done      State = "done"
	Failed    State = "failed"
	Cancelled State = "cancelled"
)

// Phase is a step of a clone.
type Phase string

// The phases, in order. PhaseUndo follows a failure from PhaseStop on.
const (
	PhaseConnect Phase = "connect"
	PhaseCopy    Phase = "copy"
	PhasePrepare Phase = "prepare"
	PhaseStop    Phase = "stop"
	PhaseSwap    Phase = "swap"
	PhaseStart   Phase = "start"
	PhaseFollow  Phase = "follow"
	PhaseUndo    Phase = "undo"
)

// phaseDelete comes before PhaseCopy if MariaDB's data must make room for the copy.
const phaseDelete Phase = "delete"

// Status describes the running clone, or the last one.
type Status struct {
	ID      string        `json:"id"`
	Donor   string        `json:"donor"`
	State   State         `json:"state"`
	Phase   Phase         `json:"phase"` // of a failed clone: the phase that failed
	Bytes   int64         `json:"bytes"` // copied, before compression
	Total   int64         `json:"total"` // an estimate until the copy ends
	Rate    int64         `json:"rate"`  // bytes a second, averaged over the copy
	Left    time.Duration `json:"-"`     // until the copy ends; 0: unknown
	Started time.Time     `json:"started"`
	Ended   time.Time     `json:"ended,omitzero"`
	Error   string        `json:"error,omitempty"`
	GTID    string        `json:"gtid,omitempty"`    // the copy's position
	OldDir  string        `json:"oldDir,omitempty"`  // holds the replaced data
	InPlace string        `json:"inPlace,omitempty"` // why the old data goes first; on MySQL only with Config.Beside
	Lacks   string        `json:"lacks,omitempty"`   // names the tables whose rows the copy lacks
}

// advance notes the progress of the copy.
func (s *Status) advance(bytes, total int64) {
	s.Bytes, s.Total = bytes, max(bytes, total)
	if s.Rate = int64(float64(bytes) / time.Since(s.Started).Seconds()); s.Rate > 0 {
		s.Left = time.Duration((s.Total-bytes)/s.Rate) * time.Second
	}
}
