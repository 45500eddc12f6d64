package check

import (
	"time"

	"github.com/anishathalye/porcupine"
)

// OwnerKind is the kind of an [OwnerOp].
type OwnerKind int

// The operations on one tunnel client.
const (
	LoggedIn      OwnerKind = iota // an acknowledged login
	MaybeLoggedIn                  // a login without an acknowledgement; its tunnel is closed
	HungUp                         // the holder starts to close the login's tunnel
	SawOwner                       // a read of the current login
)

// OwnerOp is one operation in the history of a tunnel client.
type OwnerOp struct {
	Kind         OwnerKind
	Login        string // unique for each login; empty in a read that found the client offline
	Epoch        uint64
	Fragile      bool // the login's node suffers a fault, so the login may end at any time
	Call, Return time.Duration
}

// OneOwner checks that a client's logins are linearizable. The newest login owns the client, and epochs rise.
// A close may end only its own login. The client starts offline.
func OneOwner(ops []OwnerOp) Verdict {
	f := newFinding()
	seen := make(map[string]OwnerOp)
	for _, op := range ops {
		if op.Kind == SawOwner && op.Login != "" {
			seen[op.Login] = op
		}
	}
	var history []porcupine.Operation
	unknown := 0
	for _, op := range ops {
		if op.Kind == MaybeLoggedIn {
			unknown++
			op.Return = op.Call
			if read, ok := seen[op.Login]; ok {
				op.Kind, op.Epoch, op.Fragile, op.Return = LoggedIn, read.Epoch, true, max(op.Call, read.Return)
			}
		}
		history = append(history, porcupine.Operation{Input: op, Call: int64(op.Call), Return: int64(op.Return)})
	}
	f.stat("ops", len(ops))
	f.stat("owners", len(seen))
	f.stat("unknown", unknown)
	if len(seen) == 0 {
		f.undecided("no read saw an owner")
		return f.verdict()
	}
	model := porcupine.Model{
		Init: func() any { return ownership{} },
		Step: func(state, op, _ any) (bool, any) { return state.(ownership).step(op.(OwnerOp)) },
	}
	switch result, _ := porcupine.CheckOperationsVerbose(model, history, defaultTimeout); result {
	case porcupine.Ok:
	case porcupine.Illegal:
		f.problem("%d logins, closes and reads are not linearizable", len(ops))
	case porcupine.Unknown:
		f.undecided("%d operations were not decided within %v", len(ops), defaultTimeout)
	}
	return f.verdict()
}

// ownership is the model's state. Effects without an answer stay pending until a read needs them, which keeps the search small.
type ownership struct {
	login  string
	epoch  uint64
	mayEnd bool
	unseen int // unacknowledged logins that no read saw; each may displace one owner and then end
}

func (o ownership) step(op OwnerOp) (bool, ownership) {
	switch {
	case op.Kind == LoggedIn:
		return op.Epoch > o.epoch, ownership{op.Login, op.Epoch, op.Fragile, o.unseen}
	case op.Kind == MaybeLoggedIn:
		o.unseen++
	case op.Kind == HungUp:
		o.mayEnd = o.mayEnd || op.Login == o.login
	case op.Login != "":
		return op.Login == o.login && op.Epoch == o.epoch, o
	case o.login != "":
		if !o.mayEnd {
			o.unseen--
		}
		o.login = ""
	}
	return o.unseen >= 0, o
}
