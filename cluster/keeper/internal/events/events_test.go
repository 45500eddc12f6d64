package events

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// rig is a started log on a leader, with a clock of its own for the pauses.
type rig struct {
	*Log
	t     *testing.T
	store *envtest.Store
	now   time.Time
}

func newRig(t *testing.T) *rig {
	env, store := envtest.New(t)
	store.Must(&fsm.RaiseFeatureLevel{Level: fsm.EventLevel})
	return &rig{Log: New(env, func() uint64 { return envtest.Term }, false), t: t, store: store, now: time.Now()}
}

var anna = wire.Principal{Role: api.RoleOperator, ID: "root@desk", Identity: &api.Identity{Role: api.RoleOperator, Name: "anna"}, Remote: from(1)}

func from(host int) net.Addr {
	return &net.TCPAddr{IP: net.IPv4(10, 0, byte(host>>8), byte(host)), Port: 40000}
}

// send is Record for a caller without a connection.
func (r *rig) send(who wire.Principal, name, body string, handle func(context.Context) error) {
	req := &wire.Request{Name: name, Body: []byte(body)}
	a := &attempt{log: r.Log, cause: causeOf(who, req)}
	a.finish(req, handle(propose.WithAnnouncer(r.t.Context(), a)))
}

func refuse(context.Context) error { return api.Errorf(api.Forbidden, "the body says hunter2") }

func (r *rig) after(d time.Duration) {
	r.now = r.now.Add(d)
	r.flush(r.t.Context(), r.now)
}

func (r *rig) list(request api.EventListRequest) api.EventListAnswer {
	r.t.Helper()
	answer, err := page(r.store.State(), request, false)
	if err != nil {
		r.t.Fatal(err)
	}
	return answer
}

// TestEveryChangingRequest: each has a row in subjects, and leaves an event however its handler acts.
func TestEveryChangingRequest(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		files, err := filepath.Glob("../../../../transport/api/*.go")
		if err != nil {
			t.Fatal(err)
		}
		changing := map[string]bool{}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range regexp.MustCompile(`(\w+) += "(\w+)"`).FindAllStringSubmatch(string(text), -1) {
				if m[1] == m[2] && access.Changes(m[1]) {
					changing[m[1]] = true
				}
			}
		}
		for name := range subjects {
			if !changing[name] {
				t.Errorf("%s has a subject, and changes nothing by the table of access", name)
			}
		}
		for name := range changing {
			if _, ok := subjects[name]; !ok {
				t.Errorf("%s changes something: add to subjects what its event may show", name)
			}
			r := newRig(t)
			for _, handle := range []func(context.Context) error{
				func(ctx context.Context) error { return propose.Report(ctx, r.env, &fsm.SetBrake{By: "anna"}) }, propose.Announce, refuse,
			} {
				handler := r.Record(func(ctx context.Context, _ *wire.Request) (*wire.Response, error) { return nil, handle(ctx) })
				_, _ = handler(t.Context(), &wire.Request{Name: name, Body: []byte(`{}`)})
			}
			r.after(time.Second)
			want := 4 // one of the proposal, two of the announced act, one of the refusal
			if name == api.SectionPut || name == api.SectionUpdate {
				want = 1
			}
			if got := r.list(api.EventListRequest{Request: name}).Events; len(got) != want {
				t.Errorf("%s has left %+v", name, got)
			}
		}
	})
}

func TestSubjects(t *testing.T) {
	for _, test := range []struct{ name, body, subject, detail string }{
		{api.GroupMaintenance, `{"hostGroup":"g","on":true,"reason":"disks","other":"x"}`, "hostGroup=g on=true", "disks"},
		{api.GroupMaintenance, `{"hostGroup":"decoy","HOSTGROUP":"g","hostGroup":null}`, "hostGroup=g", ""},
		{api.MemberRemove, `{"member":"k1 force=true\n"}`, `member="k1 force=true\n"`, ""},
		{api.MemberRemove, `{"member":"` + strings.Repeat("x", 999) + `"}`, "member=" + strings.Repeat("x", 77) + "…", ""},
		{api.MemberRemove, `{`, "", ""},
		{api.TrustEnrol, `{"secret":"hunter2","claim":{"role":"agent","name":"db1"}}`, "role=agent name=db1", ""},
		{api.TrustAllow, `{"add":[{"from":"10.0.0.0/8"}],"remove":["a","b"]}`, "add=10.0.0.0/8 remove=a,b", ""},
		{api.ConfigPush, `{"content":"password: hunter2","comment":"c"}`, "", "c"},
		{api.MonitorPut, `{"items":[{"key":"ping[hunter2]"}],"macros":[{"name":"M","value":"hunter2"}]}`, "items=1 macros=M", ""},
		{api.MonitorTaskRun, `{"host":"h","command":"login hunter2","key":"ping[hunter2]"}`, "host=h", ""},
	} {
		if c := causeOf(anna, &wire.Request{Name: test.name, Body: []byte(test.body)}); c.Subject != test.subject || c.Detail != test.detail || c.Name != "anna" || !c.Proved {
			t.Errorf("%s %.80s: %+v", test.name, test.body, c)
		}
	}
}

func TestChangeAndEventAreOneEntry(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		before := r.store.State().Index()
		r.send(anna, api.BrakeSet, `{"on":false}`, func(ctx context.Context) error { return propose.Report(ctx, r.env, &fsm.SetBrake{By: "anna"}) })
		if got := r.list(api.EventListRequest{By: "anna"}).Events; len(got) != 1 || got[0].From != "10.0.0.1:40000" || got[0].Outcome != fsm.EventOK {
			t.Errorf("%+v", got)
		}
		r.after(time.Second)
		if r.store.State().Index() != before+1 {
			t.Errorf("%d entries", r.store.State().Index()-before)
		}
	})
}

func TestAnAdoptionTakesNoRequestsEvent(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.store.Must(&fsm.BeginTrust{Fleet: "f", Mode: fsm.TrustMixed, Authorities: [][]byte{{1}}})
		r.send(anna, api.TrustRevoke, `{"role":"proxy","name":"p1"}`, func(ctx context.Context) error {
			key := strings.Repeat("ab", 32)
			if err := propose.Report(ctx, r.env, &fsm.AdoptCredential{Credential: fsm.Credential{Key: key, Role: api.RoleViewer, Name: "v"}}); err != nil {
				t.Error(err)
			}
			return propose.Report(ctx, r.env, &fsm.RevokeCredentials{Credentials: []fsm.Credential{{Key: key}}})
		})
		if got := r.list(api.EventListRequest{Request: api.TrustRevoke}).Events; len(got) != 1 || got[0].Name != "anna" || !strings.Contains(got[0].Subject, "name=p1") {
			t.Errorf("%+v", got)
		}
	})
}

// TestAFloodOfRefusals: ten minutes of strangers make few entries, lose no count, and hide no known caller.
func TestAFloodOfRefusals(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		before := r.store.State().Index()
		for i := range 6000 {
			r.send(wire.Principal{Role: api.RoleOperator, ID: fmt.Sprint(i), Remote: from(i)}, api.BrakeSet, "", refuse)
			if i == 5555 {
				r.send(anna, api.BrakeSet, "", refuse)
			}
			if i%10 == 0 {
				r.after(time.Second)
			}
		}
		r.after(time.Hour)
		var count uint64
		for _, e := range r.list(api.EventListRequest{Kinds: []string{api.EventRefusal}}).Events {
			count += e.Count
			if strings.Contains(fmt.Sprint(e), "hunter2") {
				t.Errorf("an error's message is in the log: %+v", e)
			}
		}
		if entries := r.store.State().Index() - before; entries > 40 || count != 6001 || len(r.list(api.EventListRequest{By: "anna"}).Events) != 1 {
			t.Errorf("%d entries count %d refusals; anna's: %+v", entries, count, r.list(api.EventListRequest{By: "anna"}).Events)
		}
	})
}

func TestNoEntryDuringASwitch(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.store.Must(&fsm.RequestSwitch{Group: "orders", To: 1, Kind: fsm.KindPlanned, ByOperator: true})
		before := r.store.State().Index()
		r.send(anna, api.BrakeSet, "", refuse)
		r.send(wire.Principal{Role: api.RoleProxy, ID: "p1"}, api.ClientKill, `{"user":"app"}`, func(context.Context) error { return nil })
		r.sectionWrites.Add(5)
		r.after(time.Hour)
		if r.store.State().Index() != before {
			t.Error("the backlog has made an entry")
		}
		r.store.Must(&fsm.AdvanceSwitch{ID: "orders-1", Generation: 1, From: fsm.StateRequested, To: fsm.StateRolledBack})
		r.after(time.Second)
		if got := r.list(api.EventListRequest{Kinds: []string{api.EventRefusal, api.EventRoutine, api.EventSections}}).Events; len(got) != 3 {
			t.Errorf("after the switch: %+v", got)
		}
	})
}

func TestPagesAndCursors(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		start := time.Now().Add(time.Hour)
		for i := range 2100 {
			e := fsm.Event{Cause: fsm.Cause{Kind: fsm.EventRoutine, Detail: strings.Repeat("\x01", 500)}, Time: start.Add(time.Duration(i) * time.Second).UnixNano()}
			r.store.Must(&fsm.RecordEvents{Events: []fsm.Event{e}})
		}
		read, drops := 0, 0
		for request, more := (api.EventListRequest{After: "0-1"}), true; more; {
			answer := r.list(request)
			read, drops, request.After, more = read+len(answer.Events), drops+len(answer.Dropped), answer.Cursor, answer.More
		}
		if read != 2000 || drops != 1 {
			t.Errorf("the pages have %d events and %d warnings", read, drops)
		}
		for _, request := range []api.EventListRequest{{Last: 3}, {Since: start.Add(2097 * time.Second)}, {After: "0-2098"}} {
			if a := r.list(request); len(a.Events) != 3 || a.Cursor != "0-2101" || a.Dropped != nil || a.More {
				t.Errorf("%+v: %d events up to %s, dropped %v", request, len(a.Events), a.Cursor, a.Dropped)
			}
		}
		for cursor, want := range map[string]api.Code{"0-2101": api.OK, "0-2102": api.KeyMissing, "1-1": api.KeyMissing, "17": api.BadRequest} {
			_, err := page(r.store.State(), api.EventListRequest{After: cursor}, false)
			if code, _ := api.CodeOf(err); code != want {
				t.Errorf("cursor %s: %v", cursor, err)
			}
		}
	})
}

func TestARepeatedRequestIsNoRefusal(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t)
		for _, code := range []api.Code{api.SessionGone, api.NotLeader, api.Forbidden} {
			r.send(anna, api.BrakeSet, `{"on":false}`, func(context.Context) error { return api.Errorf(code, "no") })
			r.after(2 * time.Minute)
		}
		if got := r.list(api.EventListRequest{By: "anna"}).Events; len(got) != 1 || got[0].Code != api.Forbidden {
			t.Errorf("%+v", got)
		}
	})
}
