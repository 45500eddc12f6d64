package core

import (
	"strings"
	"testing"
)

func TestMarkClashes(t *testing.T) {
	top := Topology{Primary: Member{Address: "a:1", ServerID: 1}, Replicas: []Member{{Address: "b:1", ServerID: 2}, {Address: "c:1", ServerID: 2}, {Address: "d:1", ServerID: 1}}}
	markClashes(&top)
	for i, want := range []bool{true, false, false} {
		if m := top.Replicas[i]; m.OK() != want {
			t.Errorf("%+v", m)
		}
	}
}

func TestExamineWithoutReportHost(t *testing.T) {
	m := Member{ServerID: 7}
	DiscoverOptions{}.examine(t.Context(), nil, &m, Member{}, []string{"10.0.0.7:50412"})
	if f := m.Findings; len(f) != 1 || f[0].OK || f[0].Rule != RuleReportHost || !strings.Contains(f[0].Input, "10.0.0.7") {
		t.Errorf("%+v", m.Findings)
	}
}
