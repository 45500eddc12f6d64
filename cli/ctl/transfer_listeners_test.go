package ctl

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestATargetThatFailsEveryVisitorIsShown(t *testing.T) {
	for status, want := range map[string]struct {
		exit         int
		added, state string
	}{
		api.TargetOnline:    {ExitOK, "port forward wiki added\n", "  by host name"},
		api.TargetOffline:   {ExitOK, "until client OFFICE is online", "target offline; by host name"},
		api.TargetForbidden: {ExitUnhealthy, "client OFFICE does not allow web:80", "target forbidden; by host name"},
	} {
		f := relays()
		f.handlers[api.ListenerList] = say(api.ListenerListAnswer{Targets: map[string]string{"wiki": status}})
		got := f.run("transfer add wiki --type http --host a.test --tunnel OFFICE --auth-code-ref ${env:S} --target web:80")
		if got.code != want.exit || !strings.Contains(got.out+got.err, want.added) {
			t.Errorf("%s: add has ended with %+v", status, got)
		}
		if got := f.run("transfer list"); !strings.Contains(got.out, want.state) {
			t.Errorf("%s: list has ended with %+v", status, got)
		}
	}
}
