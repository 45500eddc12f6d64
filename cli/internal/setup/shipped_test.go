package setup

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

var update = flag.Bool("update", false, "rewrite the file from which the tests' fleets take setup's choices")

// shippedFile is read by package fleet, which cannot import this one.
const shippedFile = "../../../jepsen/fleet/shipped.json"

func TestFleetsOfTestsHaveWhatSetupWrites(t *testing.T) {
	want, err := json.MarshalIndent(map[string]any{
		"configuration": shippedConfiguration(t),
		"daemons":       shippedDaemons(),
		"servers":       map[string][]string{"mariadb": shippedOptions(t, "10.11.0-MariaDB"), "mysql": shippedOptions(t, "8.4.0")},
	}, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	want = append(want, '\n')
	if *update {
		if err := os.WriteFile(shippedFile, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(shippedFile); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s differs from what setup writes (%v): run `go test ./cli/internal/setup -update`", shippedFile, err)
	}
}

// newServer is an empty server as setup leaves it.
func newServer(version, optionDir string) *dbserver.Server {
	return &dbserver.Server{
		Found:   dbserver.Facts{Variables: dbserver.Variables{"version": version, "port": "3306"}},
		Process: dbserver.Process{OptionDir: optionDir}, IP: "10.0.0.11", ServerID: "1", Domain: "0",
		Protection: dbserver.Verified, Tuning: &dbserver.Tuning{Values: dbserver.NewTuning()},
	}
}

func shippedConfiguration(t *testing.T) (document map[string]any) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	secret, err := dbserver.NewAuthority()
	must(err)
	ca, err := dbserver.ParseAuthority(secret)
	must(err)
	h := &host{record: &record{Options: Options{Group: "orders"}, Server: newServer("10.11.0-MariaDB", ""), Origin: newPrimary}}
	text, err := view{}.firstConfiguration(firstCluster, h.newGroup(), conf.NewestEdition)
	must(err)
	for _, edit := range append(h.newGroupsEdits(), setAuthority(h.Group, ca.Certificate())) {
		text, err = edit(text)
		must(err)
	}
	must(yaml.Unmarshal([]byte(strings.Replace(text, ca.Certificate(), "the group's CA", 1)), &document))
	return document
}

func shippedDaemons() map[string]map[string]any {
	r := &record{Options: Options{IP: "10.0.0.11", AdminUser: "root", Ports: defaultPorts}, Unit: "mariadb", Server: newServer("10.11.0-MariaDB", "/etc/mysql/conf.d")}
	daemons := map[string]map[string]any{}
	for role, settings := range map[string][]setting{api.RoleKeeper: r.keeperSettings(1), api.RoleProxy: r.proxySettings(), api.RoleAgent: r.agentSettings()} {
		daemons[role] = map[string]any{}
		for _, s := range append(r.commonSettings(role), settings...) {
			if s.value != "" {
				daemons[role][s.key] = s.value
			}
		}
	}
	return daemons
}

func shippedOptions(t *testing.T, version string) (options []string) {
	s := newServer(version, t.TempDir())
	if err := s.WriteReplication(nil); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(s.ReplicationFile())
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(strings.TrimSpace(string(text)), "[mysqld]\n")
	return strings.Split(section, "\n")
}
