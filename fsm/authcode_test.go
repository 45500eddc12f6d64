package fsm

import "testing"

// users is a chapter of level 14.
func users(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 14})
	}
	r.do(0, &RaiseFeatureLevel{Level: 14})
	r.do(0, newClient("home"))
	r.do(0, &CheckAuthCode{Client: "tunnel-home", AuthCode: digestOf("code")})
	r.do(0, &CheckAuthCode{Client: "tunnel-home", AuthCode: digestOf("wrong")})
}

func TestUsersAndOperatorsShareTheLock(t *testing.T) {
	r := newRig(t).withTunnels()
	check := func(want uint16, code string) string {
		return string(r.do(want, &CheckAuthCode{Client: "tunnel-b", AuthCode: digestOf(code)}).Data)
	}
	r.do(CodeKeyMissing, &CheckAuthCode{Client: "nobody", AuthCode: digestOf("code")})
	r.do(0, transferTo("b", "wrong"))
	for range maxGuesses - 1 {
		if client := check(0, "wrong"); client != "" {
			t.Fatalf("a wrong code opens %s", client)
		}
	}
	check(CodeRateLimited, "code")
	r.do(CodeRateLimited, transferTo("b", "code"))
	r.now += int64(firstLock)
	if client := check(0, "code"); client != "b" {
		t.Errorf("after the lock, the code opens %q", client)
	}
}
