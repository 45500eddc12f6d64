package sitekey

import (
	"bytes"
	"encoding/json"
	"errors"
	"testing"
)

func sealed(t testing.TB) (Call, Answer) {
	call, err := Seal("key", "orders", Follower, "question")
	answer, other := call.SealAnswer("key", "reply")
	if err := errors.Join(err, other); err != nil {
		t.Fatal(err)
	}
	return call, answer
}

func TestSealFitsOnePurpose(t *testing.T) {
	call, answer := sealed(t)
	var question, reply string
	if err := errors.Join(call.Open("key", &question), call.OpenAnswer("key", answer, &reply)); err != nil || question != "question" || reply != "reply" {
		t.Fatalf("opened %q and %q: %v", question, reply, err)
	}
	next, _ := sealed(t)
	turned, renamed := call, call
	turned.From, renamed.HostGroup = Inviter, "blog"
	for name, err := range map[string]error{
		"another key":           call.Open("other", &question),
		"no key":                call.Open("", &question),
		"the other direction":   turned.Open("key", &question),
		"another group":         renamed.Open("key", &question),
		"a call as its answer":  call.OpenAnswer("key", Answer{call.Sealed}, &reply),
		"another call's answer": next.OpenAnswer("key", answer, &reply),
	} {
		if !errors.Is(err, ErrSeal) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzOpenCall(f *testing.F) {
	call, _ := sealed(f)
	seed, err := json.Marshal(call)
	if err != nil || bytes.Contains(call.Sealed, []byte("question")) {
		f.Fatalf("%s: %v", seed, err)
	}
	f.Add(seed)
	f.Add([]byte(`{"sealed":"AA=="}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var c Call
		var body string
		if json.Unmarshal(data, &c) != nil || c.Open("key", &body) != nil {
			return
		}
		if body != "question" || c.HostGroup != "orders" || c.From != Follower {
			t.Errorf("%s opens as %q", data, body)
		}
	})
}
