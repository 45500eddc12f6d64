package helm

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestChart(t *testing.T) {
	secrets := t.TempDir()
	output(t, "zeroctl", "containers", "secrets", "--dir", secrets)
	known := helpTexts{}
	for values, want := range map[string]int{"--set-json={}": 6, allOptions: 7, otherOptions: 7} {
		output(t, "helm", "lint", "--strict", "zero", oldestKubernetes, values)
		workloads := 0
		for name, o := range render(t, "zero", values) {
			if at(o, "spec template") == nil {
				continue
			}
			workloads++
			t.Run(name, func(t *testing.T) {
				checkRestricted(t, name, o)
				checkSecrets(t, name, o, secrets)
				for _, c := range containersOf(o) {
					known.check(t, c)
				}
			})
		}
		if workloads != want {
			t.Errorf("%s: %d workloads, want %d", values, workloads, want)
		}
	}
}

func expect(t *testing.T, v any, wanted map[string]any) {
	t.Helper()
	for path, want := range wanted {
		if got := at(v, path); !reflect.DeepEqual(got, want) {
			t.Errorf("%s is %#v, want %#v", path, got, want)
		}
	}
}

func checkRestricted(t *testing.T, name string, o any) {
	expect(t, at(o, "spec template spec"), map[string]any{
		"automountServiceAccountToken": name == "Job secrets" || name == "Deployment rollout", "enableServiceLinks": false, "securityContext runAsNonRoot": true,
		"securityContext seccompProfile type": "RuntimeDefault", "securityContext fsGroupChangePolicy": "OnRootMismatch",
	})
	for _, c := range containersOf(o) {
		expect(t, at(c, "securityContext"), map[string]any{"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities drop": []any{"ALL"}})
	}
}

// checkSecrets wants files that zeroctl makes, and the mighty ones only where they are needed.
func checkSecrets(t *testing.T, name string, o any, dir string) {
	holders := map[string][]string{
		"zerokeeper.join": {"StatefulSet keeper"}, "operator.pem": {"StatefulSet keeper", "Job apply"}, "root.password": {"StatefulSet db"},
	}
	for _, volume := range list(o, "spec template spec volumes") {
		if at(volume, "name") != "fleet" {
			continue
		}
		if len(list(volume, "secret items")) == 0 {
			t.Error("it mounts the whole Secret")
		}
		for _, item := range list(volume, "secret items") {
			file := fmt.Sprint(at(item, "key"))
			if _, err := os.Stat(filepath.Join(dir, "fleet", file)); err != nil || holders[file] != nil && !slices.Contains(holders[file], name) {
				t.Errorf("it mounts %s (%v)", file, err)
			}
		}
	}
}

// helpTexts has the help of the programs' commands.
type helpTexts map[string]string

func (h helpTexts) of(t *testing.T, command ...string) string {
	key := strings.Join(command, " ")
	if h[key] == "" {
		ask := slices.Concat(command[1:], []string{"--help"})
		if key == "zeroctl" { // its short help has no flags
			ask = []string{"help", "all"}
		}
		h[key] = output(t, command[0], ask...)
		if !strings.Contains(h[key], "  "+key+" ") {
			t.Errorf("there is no command %s", key)
		}
	}
	return h[key]
}

// check wants a container's command, flags and variables to exist.
func (h helpTexts) check(t *testing.T, container any) {
	words := list(container, "command")
	program := path.Base(words[0].(string))
	command, settings := []string{program}, ""
	if program != "zeroctl" {
		settings = h.of(t, program)
	}
	need := func(help, flag string) {
		flag, _, _ = strings.Cut(flag, "=")
		if !regexp.MustCompile(`(?m)^ +` + flag + `\s`).MatchString(help) {
			t.Errorf("%v has no flag %s", command, flag)
		}
	}
	for _, word := range words[1:slices.Index(append(words, "--"), "--")] {
		switch word := word.(string); word[0] {
		case '/':
		case '-':
			need(settings+h.of(t, command...), word)
			if flag, ok := strings.CutPrefix(word, "--backup="); ok {
				need(h.of(t, "zeroctl", "backup", "enable"), "--"+flag)
			}
			if flag, ok := strings.CutPrefix(word, "--restore="); ok {
				need(h.of(t, "zeroctl", "backup", "restore"), "--"+flag)
			}
		default:
			command = append(command, word)
		}
	}
	settings += h.of(t, command...)
	if program == "zerokeeper" {
		settings += h.of(t, "zeroctl") // for kubectl exec
	}
	for _, variable := range list(container, "env") {
		if name, ok := strings.CutPrefix(at(variable, "name").(string), "ZERO_"); ok {
			need(settings, "--"+strings.ReplaceAll(strings.ToLower(name), "_", "-"))
		}
	}
}

func TestValuesArriveAsTheyWereWritten(t *testing.T) {
	objects := render(t, "zero", allOptions)
	rules, err := os.ReadFile("../prometheus/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	for name, wanted := range map[string]map[string]any{
		"StatefulSet db": {
			"volumeClaimTemplates spec storageClassName": "123",
			"template metadata annotations zero-my-cnf":  "[mysqld]\ninit_connect = 'SET @a = \"{{ b }}: #\"'\n",
			"template spec serviceAccountName":           "true",
			"template spec securityContext runAsUser":    uint64(1000680000),
			"template spec initContainers image":         "example.com/zero:1.10",
			"template spec containers image":             "mysql:8.4",
		},
		"StatefulSet keeper":     {"template spec containers image": "example.com/zero:1.20", "template metadata labels app.kubernetes.io/component": "keeper"},
		"Deployment proxy":       {"template spec containers command": []any{"/usr/bin/zeroproxy", "--slow-log=/logs/$$(POD_IP): #", "--tls-min-version=1.0"}},
		"Job apply":              {"template spec containers env valueFrom secretKeyRef name": "null"},
		"PrometheusRule metrics": {"": parse(t, string(rules))},
	} {
		expect(t, at(objects[name], "spec"), wanted)
	}
}

func TestWriteAloneIsPassedOnlyIfSet(t *testing.T) {
	for _, value := range []string{"null", "true", "false"} {
		command := list(render(t, "zero", "--set=database.writeAlone="+value)["Job apply"], "spec template spec containers command")
		passed := slices.ContainsFunc(command, func(arg any) bool { return strings.HasPrefix(arg.(string), "--write-alone") })
		if passed != (value != "null") || passed && !slices.Contains(command, any("--write-alone="+value)) {
			t.Errorf("%s: %v", value, command)
		}
	}
}

func TestAnUpgradeRestartsOnlyWhatHasChanged(t *testing.T) {
	dir := t.TempDir()
	output(t, "helm", "package", "zero", "--version=99.0.0", "--destination", dir)
	before := render(t, "zero")
	for values, restarted := range map[string]string{
		"database.replicas=5,proxy.replicas=3,console.enabled=true,prometheus.rules=true":               "",
		"backup.s3.url=s3://b,backup.s3.endpoint=https://s3.example.com,backup.s3.credentialsSecret=s3": "",
		"database.config=max_connections=500":                                                           "StatefulSet db",
		"database.serverSettings.max_connections=500":                                                   "",
		"keeper.imageTag=next": "StatefulSet keeper",
	} {
		after := render(t, filepath.Join(dir, "zero-99.0.0.tgz"), "--is-upgrade", "--set", values)
		differs := func(name, path string) bool { return !reflect.DeepEqual(at(before[name], path), at(after[name], path)) }
		for _, name := range []string{"StatefulSet db", "StatefulSet keeper", "Deployment proxy"} {
			if differs(name, "spec template") != (name == restarted) || differs(name, "spec volumeClaimTemplates") {
				t.Errorf("%s: %s is wrong, because exactly the pods of %q should change", values, name, restarted)
			}
		}
		if differs("Job apply", "spec") && !differs("Job apply", "metadata name") {
			t.Errorf("%s changes a Job, which Kubernetes refuses", values)
		}
	}
}

func TestBadValuesAreRefused(t *testing.T) {
	for values, want := range map[string]string{
		"database.replica=3":                          "'replica' not allowed",
		"restore.claim=a,backup.claim=a":              "the source's backups",
		"restore.group=orders":                        "no repository",
		"restore.s3.url=s3://b":                       "restore.s3.endpoint",
		"database.initScripts.run=ls":                 "'run' does not match",
		"database.replicas=0":                         "/database/replicas",
		"database.flavor=postgres":                    "/database/flavor",
		"database.storage.size=10GB":                  "/database/storage/size",
		"database.image=example.com/mysql:8.4":        "make them agree",
		"database.settings.mysql=db:3306":             "set by the chart",
		"image.tag=1":                                 "/image/tag",
		"podSecurityContext.runAsUser=0":              "/podSecurityContext/runAsUser",
		"application.username=root":                   "choose another",
		"application.database=a b":                    "/application/database",
		"fullnameOverride=" + strings.Repeat("a", 26): "MASTER_HOST",
		"fullnameOverride=1st":                        "cannot name a Service",
		"backup.claim=a,backup.s3.url=s3://b":         "two repositories",
		"backup.settings.retention=30d":               "no repository",
		"backup.s3.url=s3://b":                        "endpoint is missing",
		"console.url=https://ops.example.com":         "go together",
	} {
		_, err := run(t, "helm", "template", "zero", "zero", oldestKubernetes, "--set", values)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: want a refusal with %q, got %v", values, want, err)
		}
	}
}

func TestTheChartNamesThisRelease(t *testing.T) {
	release := regexp.MustCompile(`\d+\.\d+\.\d+`).FindString(output(t, "zeroctl", "--version"))
	expect(t, parse(t, output(t, "helm", "show", "chart", "zero")), map[string]any{"version": release, "appVersion": release})
}
