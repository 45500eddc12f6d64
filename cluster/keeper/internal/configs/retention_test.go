package configs

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

func retaining(retention string) string {
	return strings.Replace(noEdition, "}]", ", backup: {storage: /b, retention: "+retention+"}}]", 1)
}

func TestAShortRetentionWaitsForItsConfirmation(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, noEdition)
		waits := func(step string, want bool, err error) {
			t.Helper()
			if got := s.store.State().LiveConfig("site").UnconfirmedRetention; err != nil || (len(got) > 0) != want {
				t.Fatalf("%s: unconfirmed are %q, %v", step, got, err)
			}
		}
		push := func(content, confirm string) error {
			_, err := s.push(t.Context(), &rpc.Request[api.ConfigPushRequest]{Raw: new(wire.Request), Body: api.ConfigPushRequest{Content: content, ConfirmRetention: confirm}})
			return err
		}
		s.store.Must(&fsm.PublishConfig{
			Cluster: "site", ConfigID: "2.0.0", Previous: "1.0.0", Content: []byte(retaining("12h")),
			Groups: []fsm.GroupSpec{{Name: "g", Datasources: []string{"a:1", "b:1"}}},
		})
		waits("a value that an earlier release has stored", false, push(retaining("12h")+noClones, ""))
		waits("a new value", true, push(retaining("30"), ""))
		waits("another change", true, push(retaining("30")+noClones, "other"))
		waits("the confirmation", false, push(retaining("30"), "g"))
		s.refusal = api.Errorf(api.ConfigCheck, "no")
		waits("a change that a proxy refuses", false, push(retaining("6m"), ""))
		s.refusal = nil
		waits("one day", false, push(retaining("1d"), ""))
		answer, err := s.rollback(t.Context(), &rpc.Request[api.ConfigRollbackRequest]{Raw: new(wire.Request), Body: api.ConfigRollbackRequest{Cluster: "site"}})
		waits("a rollback", true, err)
		if !strings.Contains(strings.Join(answer.Warnings, " "), "deletes nothing until it is confirmed") {
			t.Errorf("the warnings are %q", answer.Warnings)
		}
	})
}

func TestOnlyAnOperatorsRollbackKeepsTheLiveSections(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, noEdition)
		s.KeepSections = func(_, live string) (string, []string, error) { return live + "# kept\n", []string{"keeps them"}, nil }
		pushed := func() string {
			t.Helper()
			if _, err := s.push(t.Context(), &rpc.Request[api.ConfigPushRequest]{Raw: new(wire.Request), Body: api.ConfigPushRequest{Content: retaining("30d")}}); err != nil {
				t.Fatal(err)
			}
			return string(s.store.State().LiveConfig("site").Content)
		}
		s.refusal = api.Errorf(api.ConfigCheck, "no")
		if live := pushed(); live != noEdition {
			t.Fatalf("a refused version was not taken back whole:\n%s", live)
		}
		s.refusal = nil
		want := pushed() + "# kept\n"
		answer, err := s.rollback(t.Context(), &rpc.Request[api.ConfigRollbackRequest]{Raw: new(wire.Request), Body: api.ConfigRollbackRequest{Cluster: "site", ConfigID: "1.0.0"}})
		if live := string(s.store.State().LiveConfig("site").Content); err != nil || live != want || !strings.Contains(strings.Join(answer.Warnings, " "), "version 1.0.0 keeps them") {
			t.Errorf("%v, %q:\n%s", err, answer.Warnings, live)
		}
	})
}
