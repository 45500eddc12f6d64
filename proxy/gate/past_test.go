package gate

import "testing"

func TestSilenceOutlastsAFailover(t *testing.T) {
	g, err := New("orders", Config{})
	if err != nil {
		t.Fatal(err)
	}
	for i, address := range []string{"a:1", "b:1"} {
		if err := g.SetPrimary(Primary{Address: address}); err != nil {
			t.Fatal(err)
		}
		if g.Moved().IsZero() != (i == 0) {
			t.Errorf("primary %d: moved at %v", i+1, g.Moved())
		}
		g.Probed(address, true)
		g.Probed("a:1", false)
		g.Probed("replica:1", false)
	}
	if at, silent := g.Silent("a:1"); !silent || at.IsZero() || at.After(g.Moved()) {
		t.Errorf("the former primary: silent %v since %v", silent, at)
	}
	g.Probed("a:1", true)
	for _, address := range []string{"a:1", "b:1"} {
		if _, silent := g.Silent(address); silent {
			t.Errorf("%s answers, and counts as silent", address)
		}
	}
}
