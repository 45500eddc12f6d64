package console

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// reasonUse says whether an action takes a reason.
type reasonUse string

const (
	reasonRequired reasonUse = "required"
	reasonOptional reasonUse = "optional"
	reasonComment  reasonUse = "comment" // optional, and zeroctl calls it a comment
)

// maxReason bounds a reason, in bytes.
const maxReason = 512

// actionWait covers what the keepers wait for before they answer: proxies that apply a version, or a replica that stops acknowledging.
const actionWait = 20 * time.Second

// plan is an action as it would run now.
type plan struct {
	Title, Effect, Button string
	Grave                 bool      // clients notice it
	Reason                reasonUse // empty: it takes none
	Back                  string    // where the person came from
	Warnings              []string
	Effects               []string
	Diff                  []DiffLine

	words    []string // the same action for zeroctl, without the reason
	saw      string   // the state on which the plan depends
	confirms string   // the ConfirmRetention of a push or a rollback
	do       func(ctx context.Context, write Writer, reason string) (outcome, error)
}

// outcome is where the browser goes after an action, and what it shows there.
type outcome struct{ next, notice string }

// planners read the present state and plan an action. They change nothing.
var planners = map[string]func(*request, url.Values) (*plan, error){
	"switch": planSwitch, "abort": planAbort, "ack": planAck, "maintenance": planMaintenance, "brake": planBrake,
	"kill": planKill, "backup": planBackup, "cancel-clone": planCancelClone, "push": planPush, "rollback": planRollback,
	"hands-off": planHandsOff,
}

// form is a plan on a page.
type form struct {
	*plan
	Fields        url.Values // hidden
	Command, Flag string     // for zeroctl; the flag takes the reason
	Operator      bool
	Person        string
}

func (p *plan) digest() string { return fmt.Sprintf("%x", sha256.Sum256([]byte(p.saw))) }

func (r *request) form(do string, params url.Values, p *plan) *form {
	f := &form{plan: p, Fields: maps.Clone(params), Command: finding.Zeroctl(p.words...).Shell, Operator: r.operator()}
	f.Fields.Del("reason")
	f.Fields.Del("preview")
	f.Fields.Set("do", do)
	f.Fields.Set("saw", p.digest())
	f.Fields.Set("once", rand.Text())
	f.Flag = "--reason"
	if p.Reason == reasonComment {
		f.Flag = "--comment"
	}
	if r.session != nil {
		f.Person = r.session.Name
	}
	return f
}

func (r *request) plan(params url.Values) (*plan, error) {
	planner := planners[params.Get("do")]
	if planner == nil {
		return nil, api.Errorf(api.KeyMissing, "there is no action %q", params.Get("do"))
	}
	return planner(r, params)
}

// loadAction makes the page that asks before an action.
func loadAction(r *request) (*form, error) {
	if do := r.query.Get("do"); do == "switch" || do == "push" { // a link must not skip the checks, or bring a configuration along
		return nil, api.Errorf(api.BadRequest, "a %s begins on its own page", do)
	}
	p, err := r.plan(r.query)
	if err != nil {
		return nil, err
	}
	return r.form(r.query.Get("do"), r.query, p), nil
}

var errOutdated = api.Errorf(api.Conflict, "the page was outdated, because the fleet has changed since it was loaded: look at the present state, and decide again")

// act runs the action of a form.
func act(w http.ResponseWriter, r *request) {
	failed := func(err error, back string) {
		heading := "Nothing was changed"
		if _, unknown := errors.AsType[unknownOutcome](err); unknown {
			heading = "The outcome is unknown"
		} else if _, partly := errors.AsType[partOutcome](err); partly {
			heading = "It did not go as planned"
		}
		r.render(w, statusOf(err), "error", page{Title: heading, Still: true, Data: errorPage{heading, explain(err), back}})
	}
	if !r.operator() {
		failed(api.Errorf(api.Forbidden, "only an operator who has logged in may change the fleet"), home)
		return
	}
	if err := r.http.ParseForm(); err != nil {
		failed(api.Errorf(api.BadRequest, "the form cannot be read: %v", err), home)
		return
	}
	params := r.http.PostForm
	if params.Has("revise") {
		showEditor(w, r, params, nil)
		return
	}
	if params.Has("preview") {
		previewPush(w, r, params)
		return
	}
	if once := params.Get("once"); once == "" || len(once) > 64 {
		failed(api.Errorf(api.BadRequest, "the form is incomplete: load its page again"), home)
		return
	}
	// A double click abandons the first request, and the second shows its outcome.
	r.ctx = context.WithoutCancel(r.ctx)
	done, err := r.runs.once(r.session.Name+"\x00"+params.Get("once"), func() (outcome, error) { return r.run(params) })
	if err != nil {
		failed(err, done.next)
		return
	}
	r.sessions.swapNotice(r.session, done.notice)
	redirect(w, done.next)
}

// unknownOutcome is the error of a change that may have happened. partOutcome is that of a change that happened in part.
type (
	unknownOutcome struct{ error }
	partOutcome    struct{ error }
)

// run plans an action again and runs it. With an error, the outcome leads back.
func (r *request) run(params url.Values) (outcome, error) {
	p, err := r.plan(params)
	if err != nil {
		return outcome{next: home}, err
	}
	back, reason := outcome{next: p.Back}, strings.TrimSpace(params.Get("reason"))
	switch {
	case p.digest() != params.Get("saw"):
		return back, errOutdated
	case p.Reason == reasonRequired && reason == "":
		return back, api.Errorf(api.BadRequest, "the reason is empty: say why, because other operators will read it")
	case len(reason) > maxReason:
		return back, api.Errorf(api.BadRequest, "the reason has %d bytes, and at most %d are allowed", len(reason), maxReason)
	}
	ctx, cancel := context.WithTimeout(r.ctx, r.cfg.Timeout+actionWait)
	defer cancel()
	done, err := p.do(ctx, r.session.Write, reason)
	r.cfg.Logger.Info("action", "name", r.session.Name, "from", r.http.RemoteAddr, "command", finding.Zeroctl(p.words...).Shell, "error", explain(err))
	r.cache.forget()
	r.observer.viewNow.signal()
	if err == nil {
		return done, nil
	}
	code, _ := api.CodeOf(err)
	if _, partly := errors.AsType[partOutcome](err); !partly && slices.Contains(inDoubt, code) {
		err = unknownOutcome{fmt.Errorf("%s. It may or may not have happened: read the audit log before you try again", explain(err))}
	}
	return back, err
}

// inDoubt are the codes that do not prove that the keepers refused a change.
var inDoubt = []api.Code{api.OutcomeUnknown, api.Deadline, api.Cancelled, api.Common, api.DataRead, api.NetConnect, api.SessionGone}

// maxRuns is how many forms the console remembers. The plans' own check covers older ones.
const maxRuns = 1024

// runs remembers the outcome of each form that has arrived.
type runs struct {
	mu    sync.Mutex
	known map[string]func() (outcome, error)
	order []string
}

func newRuns() *runs { return &runs{known: map[string]func() (outcome, error){}} }

// once calls run for the first request with a key. Every other one waits, and gets the same result.
func (r *runs) once(key string, run func() (outcome, error)) (outcome, error) {
	r.mu.Lock()
	result := r.known[key]
	if result == nil {
		if len(r.order) == maxRuns {
			delete(r.known, r.order[0])
			r.order = r.order[1:]
		}
		result = sync.OnceValues(run)
		r.known[key], r.order = result, append(r.order, key)
	}
	r.mu.Unlock()
	return result()
}
