package setup

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/phrase"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// versionKeepers keep every configuration, the newest first.
type versionKeepers struct {
	Keepers
	versions []api.ConfigShowAnswer
}

func (k *versionKeepers) Read(_ context.Context, _ string, in, out any) error {
	switch out := out.(type) {
	case *api.ConfigListAnswer:
		for _, v := range k.versions {
			out.Configs = append(out.Configs, v.ConfigInfo)
		}
	case *api.ConfigShowAnswer:
		id := in.(api.ConfigShowRequest).ConfigID
		*out = find(k.versions, func(v api.ConfigShowAnswer) bool { return id == "" || v.ConfigID == id })
	}
	return nil
}

func (k *versionKeepers) Write(_ context.Context, _ string, in, _ any) error {
	push := in.(api.ConfigPushRequest)
	info := api.ConfigInfo{ConfigID: strconv.Itoa(len(k.versions)), Comment: push.Comment, Time: time.Now()}
	k.versions = slices.Insert(k.versions, 0, api.ConfigShowAnswer{ConfigInfo: info, Content: push.Content})
	return nil
}

func TestSuccessorServesReads(t *testing.T) {
	for _, test := range []struct{ read, events, want string }{
		{"a:1, b:1@3", "lose b, join b, join b", "a:1, b:1@3"},
		{"b:1", "lose b, join b", "b:1"},
		{"b:1, c:1@2", "lose b, lose c, join d, join b, join c", "b:1, c:1@2"},
		{"a:1", "lose b, join b", "a:1"},
		{"a:1, b:1", "lose b, join b, leave b, join b", "a:1"},
	} {
		first := bareConfiguration("main", confedit.Group{Name: "orders", Flavor: "mariadb", Servers: []string{"a:1"}}) +
			"      - b:1\n      - c:1\n    read: " + test.read + "\n"
		k := &versionKeepers{versions: []api.ConfigShowAnswer{{ConfigInfo: api.ConfigInfo{ConfigID: "0"}, Content: first}}}
		h := &host{record: &record{Options: Options{Group: "orders"}}, fleet: fleet{client: k}}
		for event := range strings.SplitSeq(test.events, ", ") {
			var err error
			switch what, address, _ := strings.Cut(event+":1", " "); what {
			case "lose":
				var v view
				v.Groups = []api.Group{{Name: "orders", Datasources: []api.GroupMember{{Address: address}}}}
				err = h.fleet.removalSteps(v, lostHost{name: "db", server: address})[0].do(t.Context())
			case "leave":
				err = h.fleet.edit(t.Context(), "main", "", event, confedit.RemoveServer(address))
			case "join":
				err = h.addServer(t.Context(), address, event, false)
			}
			if err != nil || slices.ContainsFunc(h.result.Notes, func(note string) bool { return !strings.HasSuffix(note, "in: read.") }) {
				t.Fatalf("%s: %v, %q", event, err, h.result.Notes)
			}
		}
		if _, got, _ := strings.Cut(k.versions[0].Content, " read: "); strings.Trim(got, "\"\n") != test.want {
			t.Errorf("after %s, read is %q, want %q", test.events, got, test.want)
		}
	}
}

func TestSuccessorTakesEveryPlace(t *testing.T) {
	const first = `basic: {config_name: main, user: u, password: '${env:P}'}
switch:
  prefer: b:1, a:1
host_groups:
  - name: orders
    write: a:1, b:1, c:1, d:1
    observers: d:1
    switch:
      never: c:1
`
	for events, want := range map[string]string{ // -NAME is lost; NAME@ADDRESS joins
		"-b b@b -c c@c -d d@d": "b:1,a:1 c:1 [d:1]",
		"-b -d d@x b@y":        "y:1,a:1 c:1 [x:1]",
		"-c new@x other@y":     "b:1,a:1 x:1 [d:1]",
		"-c -d new@x":          "b:1,a:1  []",
		"-d -c -b d@d":         "a:1 d:1 []",
	} {
		k := &versionKeepers{versions: []api.ConfigShowAnswer{{ConfigInfo: api.ConfigInfo{ConfigID: "0"}, Content: first}}}
		h := &host{record: &record{Options: Options{Group: "orders"}}, fleet: fleet{client: k}}
		for event := range strings.FieldsSeq(events) {
			var err error
			if name, address, joins := strings.Cut(event, "@"); joins {
				err = h.addServer(t.Context(), address+":1", phrase.HostJoins(name), false)
			} else {
				err = h.fleet.dropServer(t.Context(), api.Group{}, name[1:]+":1", phrase.HostLost(name[1:]))
			}
			if err != nil {
				t.Fatalf("%s: %s: %v", events, event, err)
			}
		}
		c, err := conf.Parse([]byte(k.versions[0].Content), conf.Options{})
		if err != nil {
			t.Fatal(err)
		}
		g := c.HostGroups[0]
		if got := fmt.Sprintf("%s %s %v", g.Switch.Prefer, g.Switch.Never, g.Observers); got != want {
			t.Errorf("%s: prefer, never and observers are %q, want %q", events, got, want)
		}
	}
}
