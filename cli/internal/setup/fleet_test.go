package setup

import (
	"context"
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
			versions: []string{firstConfiguration("main", confedit.Group{Name: "orders", Flavor: "mariadb", Servers: []string{"db1:3306"}})},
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
