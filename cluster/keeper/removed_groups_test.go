package keeper

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func warns(answer api.ConfigPushAnswer, text string) bool {
	return slices.ContainsFunc(answer.Warnings, func(w string) bool { return strings.Contains(w, text) })
}

// TestRemovedGroupReturnsWithItsPrimary: after a switch, the document's active_write names a replica.
func TestRemovedGroupReturnsWithItsPrimary(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		first := plainDocument + "    active_write: 0\n"
		f := world(t, 1, first+"users:\n  - {name: app, password: '${env:APP}', host_group: orders}\n", tuning{})
		f.ended(f.startSwitch(1))
		wantPrimary := func(when, want string) {
			t.Helper()
			if g := f.group(); g.Primary != want {
				t.Fatalf("%s: the primary is %s, want %s", when, g.Primary, want)
			}
		}
		rollBack := func() (answer api.ConfigPushAnswer) {
			t.Helper()
			f.must(api.ConfigRollback, api.ConfigRollbackRequest{}, &answer)
			return answer
		}
		other := api.ConfigPushRequest{Content: strings.Replace(document("10.9.0.1:3306", "", ""), "orders", "catalog", 1)}

		if answer := f.push(other); !warns(answer, "removes host group orders") || !warns(answer, "removes user app") {
			t.Errorf("the push warns of %q", answer.Warnings)
		}
		wantCode(t, "another version is live", f.ask(api.ConfigRollback, api.ConfigRollbackRequest{Expect: "1.0.0"}, nil), api.StaleGeneration)
		if answer := rollBack(); !warns(answer, "removes host group catalog") || warns(answer, "removes user") {
			t.Errorf("the rollback warns of %q", answer.Warnings)
		}
		wantPrimary("after a rollback", db1)

		f.push(other)
		f.push(api.ConfigPushRequest{Content: first})
		wantPrimary("after a push of the old file", db1)

		f.push(other)
		f.push(api.ConfigPushRequest{Content: document(db2+", "+db0+", "+db1, "", "")})
		wantPrimary("after a push in another order", db1)

		f.push(api.ConfigPushRequest{Content: strings.Replace(plainDocument, "orders", "sales", 1)})
		var list api.GroupListAnswer
		f.must(api.GroupList, api.GroupListRequest{}, &list)
		if len(list.Groups) != 1 || list.Groups[0].Primary != db1 {
			t.Fatalf("under a new name: %+v", list.Groups)
		}
		f.push(api.ConfigPushRequest{Content: first})
		wantPrimary("under the old name", db1)

		f.push(other)
		if answer := f.push(api.ConfigPushRequest{Content: plainDocument + "    active_write: 2\n"}); !warns(answer, "its last primary was "+db1) {
			t.Errorf("the push warns of %q", answer.Warnings)
		}
		wantPrimary("with a new active_write", db2)
	})
}

func TestRollbackWithoutTheLastPrimaryIsRefused(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		other := api.ConfigPushRequest{Content: strings.Replace(document("10.9.0.1:3306", "", ""), "orders", "catalog", 1)}
		f.push(other)
		f.push(api.ConfigPushRequest{Content: document("10.8.0.1:3306, "+db0+", "+db1, "", "") + "    active_write: 0\n"})
		f.push(other)
		wantCode(t, "the rollback", f.ask(api.ConfigRollback, api.ConfigRollbackRequest{ConfigID: "1.0.0"}, nil), api.ConfigCheck)
	})
}
