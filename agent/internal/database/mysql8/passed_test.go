package mysql8

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestPassedTransactions(t *testing.T) {
	const uuid = "11111111-71ca-11e1-9e33-c80aa9429562:"
	type look struct {
		retrieved, executed string
		atEnd               bool
		want                string
	}
	for name, c := range map[string]struct {
		inOrder bool
		looks   []look
	}{
		"a lag":                  {true, []look{{"1-9", "1-3", false, ""}, {"1-20", "1-8", false, ""}, {"1-20", "1-20", true, ""}}},
		"a high number early":    {true, []look{{"1-9:500", "1-3:500", false, ""}, {"1-20:500", "1-8:500", false, ""}}},
		"holes of parallel work": {false, []look{{"1-9", "1-3", false, ""}, {"1-20", "1-3:5-12", false, ""}}},
		"a reset when idle":      {false, []look{{"1-9", "9", true, "1-8"}, {"1-10", "9", false, "1-8"}}},
		"a reset under load":     {true, []look{{"1-9", "8", false, ""}, {"1-20", "8-18", false, "1-7"}, {"21", "1-21", true, ""}}},
	} {
		var p passed
		for i, l := range c.looks {
			r := relay{Replication: &core.Replication{
				Retrieved: uuid + l.retrieved, SourceFile: "binlog.1", RelaySourceFile: "binlog.1", ReadSourcePos: 900,
				SQLState: "Replica has read all relay log; waiting for more updates",
			}}
			if l.atEnd {
				r.ExecSourcePos = r.ReadSourcePos
			}
			retrieved, _ := parseSet(r.Retrieved)
			r.executed, _ = parseSet(uuid + l.executed)
			r.received = retrieved.Union(r.executed)
			if got := strings.TrimPrefix(p.judge(r, c.inOrder).String(), uuid); got != l.want {
				t.Errorf("%s, look %d: %q, want %q", name, i, got, l.want)
			}
		}
	}
}
