package clients

import (
	"os"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
)

func TestVerdictOutlivesTheAgent(t *testing.T) {
	cfg := Config{Database: &hosted{}, Dir: t.TempDir()}
	// restarted lets one agent hear an answer, and returns what the next one holds against the server.
	restarted := func(grants ...api.Grant) string {
		w := New(cfg)
		w.Granted(grants)
		w.storeTold()
		v, _ := New(cfg).Verdict()
		return v.Any()
	}
	const drifted = "has drifted (shop.orders differs)"
	if got := restarted(api.Grant{Drift: "shop.orders differs"}); got != drifted {
		t.Errorf("after a restart: %q", got)
	}
	if got := restarted(); got != drifted {
		t.Errorf("after the answer for a frozen group: %q", got)
	}
	if err := os.WriteFile(statefile.Verdict.In(cfg.Dir).Path(), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if restarted() == "" {
		t.Error("an unreadable verdict counts as a good one")
	}
	if got := restarted(api.Grant{}); got != "" {
		t.Errorf("after the keepers have cleared it: %q", got)
	}
}
