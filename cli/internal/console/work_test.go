package console

import (
	"errors"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestRunningWork(t *testing.T) {
	b := newBench(t, newFake(2))
	for _, page := range []string{home, "group?name=orders"} {
		b.get(page).says("rolling restart of orders", "rejoining db2", "0 of 1 servers", "Waiting: db2 is catching up", "zeroctl group restart orders --cancel")
	}
	b.get("group?name=billing").says("!Running work")
	b.with(func() { b.broken[api.WorkList] = errors.New("it is broken") })
	b.tick()
	b.get(home).says("Running work", "Unknown.", "is broken")
}

func TestServiceAddressSettingsAndMessages(t *testing.T) {
	const address = "10.0.0.50:3306"
	b := newBench(t, newFake(1))
	b.with(func() {
		b.view.Groups[0].ServiceAddress = address
		b.view.Proxies[0].ServiceAddress = &api.AddressReport{Address: address, State: api.AddressStandby}
		b.view.Proxies[1].ServiceAddress = &api.AddressReport{Address: address, State: api.AddressHeld}
		b.view.Findings = []api.Finding{finding.ReceiverFailing.About("ops", "receiver ops gets no messages")}
	})
	b.tick()
	for _, page := range []string{home, "group?name=orders"} {
		b.get(page).says(address + ": held by p2; standing by: p1")
	}
	b.get("settings?group=orders").says("back_log 900 db1 80 pending restart", "db2 – later: its agent is silent", "zeroctl group restart orders", "!not the group's")
	b.get("messages").says("kernel update", "ops gets no messages")
}
