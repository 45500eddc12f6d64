package setup

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestWriteAloneIsOfferedAndSet(t *testing.T) {
	k := threePods(t, true)
	h := &host{record: &record{Options: Options{Group: "db", Roles: allRoles}, Cluster: "main", Done: []string{stepLast}}, fleet: fleet{client: k}}
	for _, servers := range []int{3, 2} {
		var v view
		v.Groups = []api.Group{{Name: "db", Datasources: make([]api.GroupMember, servers)}}
		h.offerAlone(v)
		if offered := strings.Contains(strings.Join(h.result.Next, ""), aloneRisk); offered != (servers == 2) {
			t.Errorf("with %d servers: %q", servers, h.result.Next)
		}
	}
	declared := threePods(t, true)
	d := declared.declare(t, "abc")
	for i, c := range []struct {
		choice *bool
		steps  int
		on     bool
	}{{new(false), 0, false}, {new(true), 1, true}, {new(true), 0, true}, {nil, 0, true}, {new(false), 1, false}} {
		h.WriteAlone, d.WriteAlone = c.choice, c.choice
		steps, err := h.aloneSteps(t.Context())
		for _, s := range steps {
			err = s.do(t.Context())
		}
		if err != nil || len(steps) != c.steps || strings.Contains(k.text, "write_alone: true") != c.on {
			t.Fatalf("run %d: %d steps, %v:\n%s", i, len(steps), err, k.text)
		}
		if err := d.SetAlone(t.Context()); err != nil || declared.text != k.text {
			t.Fatalf("run %d in containers: %v:\n%s", i, err, declared.text)
		}
	}
}
