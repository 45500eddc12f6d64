package fsm

import (
	"testing"
)

func TestGuessingLocksTheTarget(t *testing.T) {
	r := newRig(t).withTunnels()
	for seq := range uint64(2 * (maxGuesses - 1)) { // a retry is not another guess
		r.with(Header{Session: "s", Seq: 1 + seq/2}, transferTo("b", "wrong"))
	}
	for i, lock := 0, firstLock; i < 70; i, lock = i+1, min(2*lock, longestLock) {
		r.do(0, transferTo("b", "wrong"))
		r.now += int64(lock) - 1
		r.do(CodeRateLimited, transferTo("b", "code"))
		r.now++
	}
	for _, code := range []string{"code", "wrong", "code"} {
		r.do(0, transferTo("b", code))
	}
	if n := len(r.m.State().Transfers()); n != 2 {
		t.Errorf("%d transfers, want 2", n)
	}
}

func TestTransfersEndWithEitherClient(t *testing.T) {
	for _, client := range []string{"a", "tunnel-b"} {
		r := newRig(t).withTunnels()
		for range maxListens {
			r.do(0, transferTo("b", "code"))
		}
		r.do(CodeRateLimited, transferTo("b", "code"))
		r.do(0, &DeleteClient{Client: client})
		r.do(CodeKeyMissing, transferTo("b", "code"))
		if n := len(r.m.State().Transfers()); n != 0 {
			t.Errorf("%d transfers outlive %s", n, client)
		}
	}
}

// visitorRules is a chapter of level 14.
func visitorRules(r *rig) {
	r.do(0, newClient("site"))
	r.do(0, &AddTransfer{
		ID: "guarded", Kind: "tls", ListenAddr: "*.home.test", Claim: "tls *.home.test", Target: "site", TargetAddr: "web:443",
		AuthCode: digestOf("code"), AllowFrom: "10.0.0.0/8,fd00::/8", ProxyProtocol: 2,
	})
}

func TestRulesForVisitorsNeedLevel14(t *testing.T) {
	for add, want := range map[*AddTransfer]uint32{{}: 5, {AllowFrom: "10.0.0.0/8"}: 14, {ProxyProtocol: 1}: 14} {
		if level, _ := Needs(Header{}, add); level != want {
			t.Errorf("%+v needs level %d, want %d", add, level, want)
		}
	}
}
