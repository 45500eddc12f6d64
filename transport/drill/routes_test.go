package drill

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// network says which keeper answers at an address.
type network struct {
	endpoints string
	answers   map[string]string
}

func (n network) Endpoints() []string { return strings.Fields(n.endpoints) }

func (n network) Try(_ context.Context, address string) (api.HelloAnswer, error) {
	if n.answers[address] == "" {
		return api.HelloAnswer{}, errors.New("no route")
	}
	return api.HelloAnswer{MemberID: n.answers[address]}, nil
}

func TestRoutes(t *testing.T) {
	voters := []api.Voter{{ID: "A", Address: "a"}, {ID: "B", Address: "b"}, {ID: "C", Address: "c"}}
	all := map[string]string{"a": "A", "b": "B", "c": "C", "balancer": "B"}
	for name, test := range map[string]struct {
		network
		want string
	}{
		"all is well":              {network{"a b c", all}, ""},
		"a hint names the third":   {network{"a b", all}, ""},
		"a broken route":           {network{"a b c", map[string]string{"a": "A", "b": "B"}}, "keeper c"},
		"another keeper's address": {network{"a b c", map[string]string{"a": "A", "b": "B", "c": "X"}}, "keeper c"},
		"translated addresses":     {network{"x y z", map[string]string{"x": "A", "y": "B", "z": "C"}}, ""},
		"a balancer":               {network{"balancer", all}, ""},
		"one keeper":               {network{"a", all}, "keepers-unlisted"},
		"replaced keepers":         {network{"a gone lost", all}, "keepers-unlisted"},
	} {
		var got []string
		for _, c := range Routes(test.network, voters) {
			findings, err := c.Try(t.Context())
			if err != nil {
				got = append(got, c.Name)
			}
			for _, f := range findings {
				got = append(got, f.Kind)
			}
		}
		if text := strings.Join(got, ", "); text != test.want {
			t.Errorf("%s: %q, want %q", name, text, test.want)
		}
	}
}
