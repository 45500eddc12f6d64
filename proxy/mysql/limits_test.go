package mysql

import (
	"slices"
	"testing"
	"time"
)

// oneUser is a directory of a user with a limit.
type oneUser struct {
	Directory
	user User
}

func (d *oneUser) LookupUser(string) (User, bool) { return d.user, true }

func TestLimitsReached(t *testing.T) {
	dir := &oneUser{user: User{Name: "app", MaxConnections: 1}}
	srv, err := New(Config{Directory: dir})
	if err != nil {
		t.Fatal(err)
	}
	want := func(when string, limits ...string) {
		t.Helper()
		if got := srv.LimitsReached(); !slices.Equal(got, limits) {
			t.Errorf("%s: %q, want %q", when, got, limits)
		}
	}
	srv.perUser["app"] = 1
	want("at the limit")
	srv.countUser(&session{}, dir.user)
	want("after a refusal", "max_connections of user app (1)")
	dir.user.MaxConnections = 2
	want("with a higher limit")
	dir.user.MaxConnections, srv.refusals["app"] = 1, time.Now().Add(-refusalCounts)
	want("long after the refusal")
}
