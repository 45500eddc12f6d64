package events

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Outcomes beside those of the state machine.
const (
	outcomeRefused = "refused" // nothing changed
	outcomeFailed  = "failed"  // after the change had begun
	outcomeUnknown = "unknown"
)

// progress says how much of a request the event log has recorded.
type progress uint8

const (
	unrecorded   progress = iota
	inDoubt               // a proposal carried the event, and its outcome is unknown
	announced             // the event says "started", and the outcome must still be recorded
	recorded              // in the entry of its change
	leftToSwitch          // it has started a switch, whose end the state machine records
)

// attempt is one request for a change.
type attempt struct {
	log   *Log
	cause fsm.Cause

	mu       sync.Mutex // held during a proposal that carries the event
	progress progress
}

// Record serves requests with next, and records those that change something or try to.
func (l *Log) Record(next wire.Handler) wire.Handler {
	return func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
		if !access.Changes(req.Name) {
			return next(ctx, req)
		}
		if req.Name == api.SectionPut || req.Name == api.SectionUpdate { // the store counts them; a failed comparison is no event
			resp, err := next(ctx, req)
			if code, _ := api.CodeOf(err); code == api.Forbidden {
				(&attempt{log: l, cause: causeOf(wire.PrincipalFrom(ctx), req)}).finish(req, err)
			}
			return resp, err
		}
		a := &attempt{log: l, cause: causeOf(wire.PrincipalFrom(ctx), req)}
		resp, err := next(propose.WithAnnouncer(ctx, a), req)
		a.finish(req, err)
		return resp, err
	}
}

// Announce implements [propose.Announcer]. It proposes in the leader's term, which a disk that is nearly full still allows.
func (a *attempt) Announce(ctx context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.log
	if a.progress != unrecorded || !l.started() {
		return nil
	}
	term := l.term()
	if term == 0 {
		return api.Errorf(api.NoLeader, "%s was not begun: this keeper has stopped leading, try again", a.cause.Request)
	}
	record := &fsm.RecordEvents{Events: []fsm.Event{{Cause: a.cause, Outcome: fsm.EventStarted}}}
	_, err := feature.Refused(l.store.ProposeInTerm(ctx, term, fsm.Header{}, record))
	switch code, _ := api.CodeOf(err); code {
	case api.OK:
		a.progress = announced
	case api.OutcomeUnknown, api.StaleGeneration: // of the event; the request itself has done nothing
		return api.Errorf(api.NotReady, "%s was not begun, because the keepers could not record it: try again (%v)", a.cause.Request, err)
	}
	return err
}

// carry calls send with a header that has the request's event, unless the log has the event already or is off.
func (a *attempt) carry(h fsm.Header, c fsm.Command, send func(fsm.Header) (fsm.Result, error)) (fsm.Result, error) {
	a.mu.Lock()
	level, _ := fsm.Needs(h, c)
	if a.progress > inDoubt || !a.log.started() && level < fsm.EventLevel && (a.cause.Kind != fsm.EventChange || !a.log.startsUnasked()) {
		a.mu.Unlock()
		return send(h)
	}
	defer a.mu.Unlock()
	h.Cause = a.cause
	result, err := send(h)
	_, opensSwitch := c.(*fsm.RequestSwitch)
	switch code, _ := api.CodeOf(err); {
	case code == api.OutcomeUnknown:
		a.progress = inDoubt
	case err != nil || result.Code != 0:
	case opensSwitch:
		a.progress = leftToSwitch
	default:
		a.progress = recorded
	}
	return result, err
}

// finish queues what the log still lacks.
func (a *attempt) finish(req *wire.Request, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := a.log
	code, _ := api.CodeOf(err)
	e := fsm.Event{Cause: a.cause, Time: l.env.Now().UnixNano(), Outcome: fsm.EventOK, Code: uint16(code)}
	switch {
	case !l.started(), a.progress == inDoubt, a.progress == leftToSwitch, a.progress == recorded && err == nil:
		return
	case a.progress == unrecorded && (code == api.NotLeader || code == api.NoLeader):
		return // the caller asks the leader next
	case a.progress == unrecorded && code == api.SessionGone:
		return // the caller repeats the request in a new session
	case a.progress == unrecorded && err != nil:
		e.Cause.Kind, e.Outcome = fsm.EventRefusal, outcomeRefused
	case a.progress == unrecorded:
		// These need no event here. The state machine records a join itself, and keepers repeat the request at each start. A thaw or a
		// site's request that proposed nothing was a preview, and the others were retries.
		idle := []string{
			api.KeeperJoin, api.GroupThaw, api.TrustEnrol, api.HostJoin, api.SecretCreate, api.SecretDelete,
			api.SiteFollow, api.SitePromote, api.SiteReturn, api.SiteForget,
		}
		if _, again, _ := propose.Replied(l.store.State(), req); again || slices.Contains(idle, req.Name) {
			return
		}
	case slices.Contains([]api.Code{api.OutcomeUnknown, api.Deadline, api.Cancelled, api.NotLeader, api.NoLeader}, code):
		e.Outcome = outcomeUnknown
	case err != nil:
		e.Outcome = outcomeFailed
	}
	if err != nil {
		e.Cause.Detail = explain(req.Name, err)
	}
	l.backlog.add(e)
}

// explain describes an error for an event. Most messages stay out, because they may quote the body. The roster's refusals quote only names.
func explain(request string, err error) string {
	switch code, msg := api.CodeOf(err); {
	case strings.HasPrefix(request, "Trust") && slices.Contains([]api.Code{api.Conflict, api.BadJoinToken, api.KeyMissing}, code):
		return msg
	case code == api.Conflict: // the code's own text fits only a failed comparison
		return "it conflicts with the current state"
	default:
		return code.String()
	}
}

// Refused records a Hello that the port has refused for its certificate, its claims or the lack of TLS. The message names a certificate's holder.
func (l *Log) Refused(caller wire.Principal, err error) {
	code, msg := api.CodeOf(err)
	if !l.started() || !slices.Contains([]api.Code{api.ForeignIdentity, api.Revoked, api.IdentityExpired, api.PlainRefused, api.Forbidden}, code) {
		return
	}
	cause := causeOf(caller, &wire.Request{Name: api.Hello})
	cause.Kind, cause.Detail = fsm.EventRefusal, msg
	l.backlog.add(fsm.Event{Cause: cause, Time: l.env.Now().UnixNano(), Outcome: outcomeRefused, Code: uint16(code)})
}

// eventStore is the store that features see. It counts writes of sections, and lets a request's proposal carry its event.
type eventStore struct {
	feature.Store
	log *Log
}

// Propose implements [feature.Store].
func (s eventStore) Propose(ctx context.Context, h fsm.Header, c fsm.Command) (fsm.Result, error) {
	switch c.(type) {
	case *fsm.PutSection, *fsm.UpdateSections:
		result, err := s.Store.Propose(ctx, h, c)
		if err == nil && result.Code == 0 {
			s.log.sectionWrites.Add(1)
		}
		return result, err
	case *fsm.AdoptCredential: // bookkeeping that a request does on its way, and not its change
		return s.Store.Propose(ctx, h, c)
	}
	if a, ok := propose.AnnouncerOf(ctx).(*attempt); ok {
		return a.carry(h, c, func(h fsm.Header) (fsm.Result, error) { return s.Store.Propose(ctx, h, c) })
	}
	return s.Store.Propose(ctx, h, c)
}

// ProposeInTerm implements [feature.Store].
func (s eventStore) ProposeInTerm(ctx context.Context, term uint64, h fsm.Header, c fsm.Command) (fsm.Result, error) {
	if told, ok := c.(*fsm.RecordIncident); ok && len(told.To) > 0 {
		h.Cause = messageCause(told)
	}
	if a, ok := propose.AnnouncerOf(ctx).(*attempt); ok {
		return a.carry(h, c, func(h fsm.Header) (fsm.Result, error) { return s.Store.ProposeInTerm(ctx, term, h, c) })
	}
	return s.Store.ProposeInTerm(ctx, term, h, c)
}

// ProposeAll implements [feature.Store].
func (s eventStore) ProposeAll(ctx context.Context, puts []fsm.PutSection, outcome func(i int, result fsm.Result, err error)) {
	var written uint64
	s.Store.ProposeAll(ctx, puts, func(i int, result fsm.Result, err error) {
		if err == nil && result.Code == 0 {
			written++
		}
		outcome(i, result, err)
	})
	s.log.sectionWrites.Add(written)
}
