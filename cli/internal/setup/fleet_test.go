package setup

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
)

// racingKeepers publish another host's edit between the first read and the first push.
type racingKeepers struct {
	Keepers
	versions []string
	other    confedit.Edit
}

func (k *racingKeepers) live() api.ConfigShowAnswer {
	var answer api.ConfigShowAnswer
	answer.ConfigID, answer.Content = strconv.Itoa(len(k.versions)), k.versions[len(k.versions)-1]
	return answer
}

func (k *racingKeepers) Read(_ context.Context, _ string, _, out any) error {
	*out.(*api.ConfigShowAnswer) = k.live()
	if len(k.versions) > 1 {
		return nil
	}
	text, err := k.other(k.live().Content)
	k.versions = append(k.versions, text)
	return err
}

func (k *racingKeepers) Write(_ context.Context, _ string, in, _ any) error {
	push := in.(api.ConfigPushRequest)
	if push.Expect != k.live().ConfigID {
		return api.Errorf(api.StaleGeneration, "another version is live")
	}
	k.versions = append(k.versions, push.Content)
	return nil
}

func TestTwoHostsJoinAtTheSameMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &racingKeepers{
			versions: []string{bareConfiguration("main", confedit.Group{Name: "orders", Flavor: "mariadb", Servers: []string{"db1:3306"}})},
			other:    confedit.AddServer("orders", "db2:3306", false),
		}
		if err := (&fleet{client: k}).edit(t.Context(), "main", "", "db3 joins", confedit.AddServer("orders", "db3:3306", false)); err != nil {
			t.Fatal(err)
		}
		if text := k.live().Content; !strings.Contains(text, "db2:3306") || !strings.Contains(text, "db3:3306") {
			t.Errorf("a server is missing:\n%s", text)
		}
	})
}

// accountKeepers record the requests for markers, and refuse that of the account "filtered".
type accountKeepers struct {
	Keepers
	config  string
	markers []string
}

func (k *accountKeepers) Read(_ context.Context, _ string, _, out any) error {
	out.(*api.ConfigShowAnswer).Content = k.config
	return nil
}

func (k *accountKeepers) Write(_ context.Context, _ string, in, _ any) error {
	if request := in.(api.AccountRequest); request.Action == api.AccountReplay {
		if request.User == "filtered" {
			return api.Errorf(api.Conflict, "a filter leaves the markers out")
		}
		k.markers = append(k.markers, request.HostGroup+"/"+request.User)
	}
	return nil
}

func TestArmingCreatesMarkers(t *testing.T) {
	k := &accountKeepers{config: bareConfiguration("main", confedit.Group{Name: "orders", Flavor: "mariadb", Servers: []string{"db1:3306"}}) +
		`  - {name: stock, write: "db2:3306"}
users:
  - {name: filtered, password: "${env:PW}", host_group: orders, replay: true}
  - {name: app, password: "${env:PW}", host_group: orders, replay: true}
  - {name: plain, password: "${env:PW}", host_group: orders}
  - {name: mapped, password: "${env:PW}", host_group: orders, replay: true, backend_user: shared, backend_password: "${env:PW}"}
  - {name: other, password: "${env:PW}", host_group: stock, replay: true}
`}
	h := &host{record: &record{Options: Options{Group: "orders"}}, fleet: fleet{client: k}}
	if err := h.grantChecks(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(k.markers, " "); got != "orders/app orders/shared" {
		t.Errorf("markers for %q", got)
	}
	if got := fmt.Sprint(h.result); !strings.Contains(got, "`zeroctl user replay filtered`") {
		t.Errorf("the result does not say how to repair the refused user: %s", got)
	}
}
