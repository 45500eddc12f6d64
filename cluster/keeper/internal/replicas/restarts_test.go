package replicas

import (
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// R29: a primary opens if it has all that is known, and in doubt only with a witness and a gap.
func TestRestartVerdict(t *testing.T) {
	at100, at103, silent := position.Read("0-1-100"), position.Read("0-1-103"), []string{db2}
	for name, test := range map[string]struct {
		facts restartFacts
		want  string
	}{
		"a plain crash":                   {restartFacts{atStart: at103, now: at103, owed: at103, received: at103}, "opens"},
		"a lost tail that nobody has":     {restartFacts{atStart: at100, now: at100, received: at100, lastSeen: at103}, "opens"},
		"an older image":                  {restartFacts{atStart: at100, now: at100, received: at103}, "lacks the transactions 101 to 103 of GTID domain 0"},
		"an empty server":                 {restartFacts{received: at103}, "lacks the transactions 1 to 103 of GTID domain 0"},
		"a lost domain":                   {restartFacts{atStart: at103, now: at103, received: position.Read("0-1-103,7-1-2")}, "lacks the transactions 1 to 2 of GTID domain 7"},
		"root has caught up the numbers":  {restartFacts{atStart: at100, now: at103, owed: at103, received: at103}, "lacks the transactions 101 to 103 of GTID domain 0"},
		"replicas got root's writes":      {restartFacts{atStart: at100, now: at103, owed: at100, received: at103}, "opens"},
		"a silent replica and a witness":  {restartFacts{atStart: at103, now: at103, silent: silent, lastSeen: at103}, "skips"},
		"a silent replica may yet answer": {restartFacts{atStart: at103, now: at103, silent: silent, lastSeen: at103, patient: true}, "waits"},
		"a silent replica and no witness": {restartFacts{atStart: at103, now: at103, silent: silent}, "waits"},
		"the witness saw more":            {restartFacts{atStart: at100, now: at100, silent: silent, lastSeen: at103}, "waits"},
		"a stranger may have more":        {restartFacts{atStart: at100, now: at100, stranger: "reports:3306", lastSeen: at103}, "waits"},
		"an unreadable mark":              {restartFacts{atStart: at103, now: at103, received: position.Read("0-1")}, "waits"},
		"older data files":                {restartFacts{now: at103, received: at103, rewound: true}, "lacks the data of its last transactions"},
		"only the agent is new":           {restartFacts{now: at103, silent: silent, unbroken: true, patient: true}, "opens"},
		"an unrecorded replica":           {restartFacts{atStart: at103, now: at103, unsure: true}, "skips"},
	} {
		got := "waits"
		switch v := test.facts.judge(); {
		case v.admitted && v.skip:
			got = "skips"
		case v.admitted:
			got = "opens"
		case v.lacks != "":
			got = "lacks " + v.lacks
		}
		if got != test.want {
			t.Errorf("%s: it %s, want: it %s", name, got, test.want)
		}
	}
}

// R29: only what a replica can have from the primary holds that primary back.
func TestReceivedFromPrimary(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r, _, g := recorded(t, nil)
		for name, test := range map[string]struct{ primary, replica, want string }{
			"the primary's writes":            {"0-1-90", "0-1-99,7-1-5", "0-1-99,7-1-5"},
			"under an earlier server_id":      {"0-8-90", "0-8-99", "0-8-99"},
			"an emptied primary":              {"", "0-8-99", "0-8-99"},
			"writes that a failover gave up":  {"0-1-90", "0-3-120", ""},
			"a domain from an earlier source": {"0-1-90", "0-1-90,7-77-5", "0-1-90"},
		} {
			beat := api.AgentHeartbeatRequest{Address: db0, ServerID: "1", Position: test.primary}
			if got := r.receivedFromPrimary(g, beat, []fsm.Received{{Address: db1, Position: test.replica}}); got.String() != test.want {
				t.Errorf("%s: %q counts, want %q", name, got, test.want)
			}
		}
	})
}
