package setup

import (
	"reflect"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

func TestOnlyAFirstInstallationWritesTheEdition(t *testing.T) {
	grow := func(live string, level uint32) (*conf.Config, string) {
		k := threePods(t, false)
		k.text, k.Members = live, []api.Member{{Name: "k1", FeatureLevel: level}, {Address: "joins:1"}}
		if err := k.declare(t, "abc").Grow(t.Context()); err != nil {
			t.Fatal(err)
		}
		c, err := conf.Parse([]byte(k.text), conf.Options{})
		if err != nil {
			t.Fatal(err)
		}
		return c, k.text
	}
	if c, text := grow("", fsm.FeatureLevel()); c.Edition != conf.NewestEdition || strings.Contains(text, "switch") {
		t.Errorf("a new fleet has\n%s", text)
	}
	existing := bareConfiguration("main", confedit.Group{Name: "first", Flavor: api.FlavorMariaDB, Servers: []string{"z:1"}})
	if c, text := grow(existing, fsm.FeatureLevel()); c.Edition != 0 || c.Switch.AutoFailover {
		t.Errorf("an older cluster has\n%s", text)
	}
	raised, text := grow("edition: 1\n"+existing, fsm.FeatureLevel())
	if raised.Edition != 1 {
		t.Errorf("a raised cluster has\n%s", text)
	}
	rules := func(c *conf.Config) []any {
		return []any{c.Switch, c.StopService, c.ReadsWithoutLease, c.UnpinAfterRoutines}
	}
	if c, text := grow("", 18); c.Edition != 0 || !reflect.DeepEqual(rules(c), rules(raised)) {
		t.Errorf("older keepers get\n%s", text)
	}
}
