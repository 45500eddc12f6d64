package upstream

import (
	"errors"
	"testing"

	"github.com/zerokeeper/zero/transport/gtid"
)

func TestExtraWritesAreCounted(t *testing.T) {
	const uuid = "11111111-2222-3333-4444-555555555555"
	for _, test := range []struct{ ours, theirs, want string }{
		{"0-1-10", "0-1-9", "0-1-10"},
		{"0-1-12", "0-1-9,0-7-50", "3 transactions up to 0-1-12"},
		{"0-1-12,0-2-20", "0-1-9", "11 transactions up to 0-2-20"},
		{"0-1-12,1-1-2,2-1-5", "0-1-9,2-1-5", "5 transactions up to 0-1-12,1-1-2"},
		{uuid + ":1-12", uuid + ":1-9", uuid + ":10-12"},
	} {
		ours, badOurs := gtid.ParseState(test.ours)
		theirs, badTheirs := gtid.ParseState(test.theirs)
		if err := errors.Join(badOurs, badTheirs); err != nil {
			t.Fatal(err)
		}
		job := saving{shared: common(ours, theirs), extra: beyond(ours, theirs)}
		if got := job.describe(); got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}
