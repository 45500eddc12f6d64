package ctl

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/transport/api"
)

// Every secret in these texts contains PLANTED.
const (
	plantedConfig = `basic: {config_name: shop, user: probe, password: PLANTED-flow} # was PLANTED-comment
users:
  - name: app
    password: &pw |-
      PLANTED-block
    backend_password: *pw
  - {name: report, password: "${file:/etc/zero/report.pw}"}
`
	plantedLog = `[WARN] hook failed: error="Post \"https://ops:PLANTED@hooks.test/T0/PLANTED?key=PLANTED\": refused"
[WARN] remote write: url=https://u:PLAN/TED-PLANTED@metrics.test/push
[WARN] a hook said: output="token=PLANTED Authorization: Bearer PLANTED {\"password\": \"PLANTED too\"} PLANTED-flow"
[WARN] replication: error="Error 1396 on query. Query: 'CREATE USER x IDENTIFIED BY 'PLANTED''"
[WARN] login: error="Access denied for user 'probe' (using password: YES)"
`
)

func gzipped(t *testing.T, text string) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := io.WriteString(w, text)
	if err = errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// bundled runs the command, and returns the archive's files.
func bundled(t *testing.T, f *fake) map[string]string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "bundle.tar.gz")
	if got := (run{fake: f}).do("debug", "bundle", file); got.code != ExitOK || strings.Contains(got.out+got.err, "PLANTED") {
		t.Fatalf("%+v", got)
	}
	packed, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	archive, err := lookup.UnpackDaemonText(packed)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for r := tar.NewReader(bytes.NewReader(archive)); ; {
		header, err := r.Next()
		if err == io.EOF {
			return files
		}
		data, unread := io.ReadAll(r)
		if err != nil || unread != nil || strings.Contains(header.Name, "/../") {
			t.Fatal(header, err, unread)
		}
		_, name, _ := strings.Cut(header.Name, "/")
		if files[name] = string(data); strings.Contains(files[name], "PLANTED") || filepath.Ext(name) == ".json" && !json.Valid(data) {
			t.Errorf("%s:\n%s", name, data)
		}
	}
}

func TestBundleHasNoSecrets(t *testing.T) {
	debug := api.DebugAnswer{Version: "v1", Log: gzipped(t, plantedLog), Metrics: gzipped(t, "up 1\n"), Goroutines: gzipped(t, "1 @ main\n")}
	view := api.ClusterViewAnswer{
		Groups: []api.Group{{Name: "orders", Cluster: "shop"}}, Problems: []string{"the hook https://PLANTED@hooks.test failed"},
		Proxies: []api.Proxy{{ID: "../../p1", Cluster: "shop", Connected: true}},
		Agents:  []api.Agent{{Address: "db1:3306", Connected: true}, {Address: "db2:3306"}},
	}
	f := &fake{
		nodes: map[string]handler{DefaultKeeper: say(struct {
			api.NodeStatusAnswer
			Log []byte `json:"log"`
		}{api.NodeStatusAnswer{Name: "k1", Index: 9}, debug.Log})},
		changes: []api.WatchLine{{Index: 9, Events: []api.WatchEvent{{Kind: api.WatchSwitch, Key: "orders-1"}}}},
		handlers: map[string]handler{
			api.ClusterView: say(view), api.GroupList: say(api.GroupListAnswer{Groups: view.Groups}), api.DebugRelay: say(debug),
			api.ConfigShow:      say(api.ConfigShowAnswer{Content: plantedConfig}),
			api.ConfigList:      refuse(api.Common, "token=PLANTED"),
			api.SwitchList:      say(api.SwitchListAnswer{Switches: []api.Switch{{ID: "orders-1", Hooks: []api.SwitchHook{{Note: plantedLog}}}}}),
			api.AgentStateFetch: say(api.AgentState{Received: "0-1-7", Error: "Duplicate entry 'PLANTED' for key 'mail'"}),
		},
	}
	files := bundled(t, f)
	for _, want := range [][2]string{
		{"status.txt", "hooks.test"}, {"status.json", "trouble"}, {"members.json", "k1"}, {"groups/orders.json", "shop"}, {"switches.json", "orders-1"},
		{"configs/shop.yaml", "${file:/etc/zero/report.pw}"}, {"events.json", "orders-1"}, {"proxies/shop_.._.._p1/metrics.txt", "up 1"},
		{"agents/db1_3306/log.txt", "using password: YES"}, {"agents/db1_3306/log.txt", "https://hooks.test/"}, {"agents/db1_3306/replication.json", "0-1-7"},
		{"missing.txt", "agents/db2_3306: it is not connected"}, {"missing.txt", "configs/shop.versions.json"},
	} {
		if !strings.Contains(files[want[0]], want[1]) {
			t.Errorf("%s has no %q:\n%s", want[0], want[1], files[want[0]])
		}
	}
	for _, c := range f.calls {
		if c.Write || strings.Contains(strings.ToLower(c.Name+c.Body), "section") || c.Name == api.SnapshotSave || c.Name == api.Watch && !strings.Contains(c.Body, "kinds") {
			t.Errorf("the bundle asks for %+v", c)
		}
	}

	f.handlers[api.ClusterView] = func(body []byte) (any, error) {
		if f.opened.Consistency != "stale" {
			return nil, api.Errorf(api.NoLeader, "no leader")
		}
		return view, nil
	}
	files = bundled(t, f)
	if files["configs/shop.yaml"] == "" || files["keepers/k1_127.0.0.1_7001/log.txt"] == "" || !strings.Contains(files["missing.txt"], "only a leader") {
		t.Errorf("without a leader: %d files, and missing:\n%s", len(files), files["missing.txt"])
	}
	if files = bundled(t, &fake{}); !strings.Contains(files["missing.txt"], "none of 1 answered") {
		t.Errorf("without keepers: %v", files)
	}
}
