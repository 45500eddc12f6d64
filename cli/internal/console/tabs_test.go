package console

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestTabsOfUnusedFeaturesAreHidden(t *testing.T) {
	b := newBench(t, newFake(1))
	has := func(page, want string) {
		t.Helper()
		b.tick()
		b.console.navigation.look(b.Context())
		b.get(page).is(http.StatusOK).says("zero Fleet Switches Queries " + want + " Events")
	}
	b.view.Trust = &api.TrustSummary{Version: 1}
	has("", "Backups Configuration Tunnels Monitoring Trust")

	b.view.Trust, b.view.Groups[0].ArchiveAgeMS = nil, nil
	lists := []string{api.TaskList, api.ServiceList, api.TunnelClientList, api.MonitorList}
	for _, list := range lists {
		b.broken[list] = errors.New("a broken wire")
	}
	has("", "Backups Configuration Tunnels Monitoring") // unreadable is not unused

	clear(b.broken)
	b.empty = lists
	has("", "Configuration")
	has("tunnels", "Configuration Tunnels")
	if page := b.get("").Body.String(); strings.Contains(page, `href="tunnels"`) {
		t.Error("a visit has brought the tab back")
	}

	b.empty = []string{api.TaskList, api.TunnelClientList, api.MonitorList}
	has("", "Configuration Tunnels") // for a service alone
}
