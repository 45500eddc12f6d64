package fsm

import (
	"testing"
)

func TestClientTokenRotation(t *testing.T) {
	r := newRig(t).withTunnels()
	login := func(code uint16, token string) (connection string) {
		t.Helper()
		c := loginAt("a", "n1", r.index)
		c.Token = digestOf(token)
		r.do(code, c)
		return c.Login.ConnectionID
	}
	ended := login(0, "token")
	r.do(CodeConflict, &SetClientToken{"a", ended, digestOf("second")})
	r.do(0, &RotateClientToken{Client: "a", Overlap: 100})
	r.now += 1000 // the overlap has not begun
	current := login(0, "token")
	r.do(CodeConflict, &SetClientToken{"a", ended, digestOf("second")})
	for range 2 {
		r.do(0, &SetClientToken{"a", current, digestOf("second")})
	}
	r.now += 99
	login(0, "token")
	r.now++
	login(CodeUnauthenticated, "token")

	r.do(0, &RotateClientToken{Client: "a"})
	r.do(0, &SetClientToken{"a", login(0, "second"), digestOf("third")})
	r.now -= 1000 // the next leader's clock is behind
	login(CodeUnauthenticated, "second")
	login(0, "third")
}

func TestPruneMakesRoomForClients(t *testing.T) {
	r := newRig(t).withTunnels()
	r.do(0, transferTo("b", "code"))
	r.do(0, newClient("online"))
	r.do(0, loginAt("online", "n1", 1))
	r.do(0, newClient("unused"))
	r.now += 100
	r.do(0, newClient("recent"))
	fill := r.m.now.begin(r.index, r.term)
	fill.countClients(MaxClients - 5)
	r.m.now = fill.commit()

	r.do(CodeRateLimited, newClient("more"))
	if got := r.do(0, &PruneClients{Offline: 100}); string(got.Data) != "1" {
		t.Errorf("%s clients were deleted", got.Data)
	}
	r.do(0, newClient("unused")) // both ids are free again
	r.do(CodeRateLimited, newClient("more"))
}
