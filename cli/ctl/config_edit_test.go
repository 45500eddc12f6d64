package ctl

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// publishing is a fake that keeps its versions, the live one first.
type publishing struct {
	*fake
	versions []api.ConfigShowAnswer
	last     conf.Version
	rival    string // is published just before the next push
}

func (p *publishing) publish(content string, edit bool) {
	next := p.last.NextFull()
	if edit {
		next = p.last.NextEdit()
	}
	p.last = next
	p.versions = slices.Insert(p.versions, 0, api.ConfigShowAnswer{ConfigInfo: api.ConfigInfo{Cluster: "prod", ConfigID: next.String(), Author: "root"}, Content: content})
}

func newPublishing() *publishing {
	p := &publishing{fake: healthy()}
	p.publish(validConfig, false)
	p.handlers[api.AgentList] = say(api.AgentListAnswer{Agents: []api.Agent{
		{ID: "db1", Address: "10.0.1.1:3306"}, {ID: "db2", Address: "10.0.1.2:3306", Status: api.StatusLost}, {ID: "db3", Address: "[::1]:3306"},
		{ID: "twin", Address: "a:1"}, {ID: "twin", Address: "a:2"},
	}})
	p.handlers[api.ConfigList] = func([]byte) (any, error) { return map[string]any{"configs": p.versions}, nil }
	p.handlers[api.ConfigShow] = func(body []byte) (any, error) {
		return p.versions[max(0, slices.IndexFunc(p.versions, func(v api.ConfigShowAnswer) bool { return strings.Contains(string(body), v.ConfigID) }))], nil
	}
	p.handlers[api.ConfigPush] = func(body []byte) (any, error) {
		var r api.ConfigPushRequest
		err := json.Unmarshal(body, &r)
		if p.rival != "" {
			p.publish(p.rival, true)
			p.rival = ""
		}
		if r.Expect != "" && r.Expect != p.last.String() {
			return nil, api.Errorf(api.StaleGeneration, "another version is live")
		}
		p.publish(r.Content, r.Edit)
		return api.ConfigPushAnswer{ConfigID: p.last.String()}, err
	}
	return p
}

func configWith(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(validConfig) }

func TestConfigEdit(t *testing.T) {
	const weight = "sed -i s/@2/@3/"
	edited, rotated, both := configWith("@2", "@3"), configWith("APP_PW", "NEW_PW"), configWith("@2", "@3", "APP_PW", "NEW_PW")
	for name, test := range map[string]struct {
		editor, typed, flags, rival string
		code                        int
		says, live, kept            string
	}{
		"yes":              {weight, "y\n", "", "", ExitOK, "+    read: 10.0.1.2:3306@3", edited, ""},
		"no":               {weight, "n\n", "", "", ExitFailed, "--expect 1.0.0", validConfig, edited},
		"no change":        {"true", "", "", "", ExitOK, "", validConfig, ""},
		"the editor fails": {weight + ` "$1"; false`, "y\n", "", "", ExitFailed, "the editor", validConfig, edited},
		"a mistake":        {"sed -i s/@2/@x/", "n\n", "", "", ExitBadInput, ".yaml:8:", validConfig, "@x"},
		"mended":           {"sed -i 's/@x/@3/; s/@2/@x/'", "y\ny\n", "", "", ExitOK, "Edit it again?", edited, ""},
		"another cluster":  {"sed -i s/prod/test/", "", "--yes", "", ExitBadInput, "config_name", validConfig, "test"},
		"a rival":          {weight, "y\ny\n", "", rotated, ExitOK, "1.0.1 meanwhile", both, ""},
		"a rival, unasked": {weight, "", "--yes", rotated, ExitRefused, "--expect 1.0.1", rotated, both},
		"the same line":    {weight, "y\nn\n", "", configWith("@2", "@4"), ExitRefused, "the same lines", configWith("@2", "@4"), "@3\n=======\n"},
	} {
		dir, p := t.TempDir(), newPublishing()
		t.Setenv("TMPDIR", dir)
		p.rival = test.rival
		var said lockedBuffer
		env := func(key string) (string, bool) {
			value, ok := map[string]string{"VISUAL": test.editor, "EDITOR": "false"}[key]
			return value, ok
		}
		streams := Streams{In: iotest.OneByteReader(strings.NewReader(test.typed)), InTTY: true, Out: &said, Err: &said, LookupEnv: env}
		code := Main(t.Context(), strings.Fields("config edit "+test.flags), streams, Dependencies{Connect: func(Connection) (Keepers, error) { return p, nil }})
		var kept []byte
		files, err := filepath.Glob(dir + "/*")
		if len(files) > 0 {
			kept, err = os.ReadFile(files[0])
		}
		keeps := strings.Contains(string(kept), test.kept) && (test.kept == "") == (len(files) == 0)
		if err != nil || code != test.code || !strings.Contains(said.String(), test.says) || p.versions[0].Content != test.live || !keeps {
			t.Errorf("%s: exit %d, %v\n%s\nlive:\n%s\nkept:\n%s", name, code, err, &said, p.versions[0].Content, kept)
		}
	}
}

func TestAnOldFileUndoesNothingSilently(t *testing.T) {
	const edition = "edition: 2\n"
	old, rotated := configWith("@2", "@3"), configWith("APP_PW", "NEW_PW")
	for name, test := range map[string]struct {
		later, file, flags       string
		command, terminal, names bool
		code                     int
	}{
		"a password":             {rotated, old, "", true, false, true, ExitRefused},
		"a password, --edit":     {rotated, old, " --edit", true, false, true, ExitRefused},
		"a setting":              {configWith("users:", "    settings:\n      max_connections: 500\nusers:"), old, "", true, false, true, ExitRefused},
		"a terminal":             {configWith("user: zero", "user: probe"), old, "", false, true, true, ExitFailed},
		"--yes":                  {rotated, old, " --yes", true, false, true, ExitOK},
		"--expect":               {rotated, old, " --expect 1.0.1", true, false, true, ExitOK},
		"a script's former file": {rotated, validConfig, "", false, false, true, ExitOK},
		"a script's former edit": {old, validConfig, " --edit", true, false, true, ExitOK},
		"a fresh file":           {rotated, configWith("@2", "@3", "APP_PW", "NEW_PW"), "", true, false, false, ExitOK},
		"the same line again":    {old, configWith("@2", "@4"), "", true, false, false, ExitOK},
	} {
		p := newPublishing()
		p.versions[0].Content += edition
		p.publish(test.later+edition, test.command)
		later := p.last.String()
		got, written := typing(t.Context(), p.fake, strings.NewReader("n\n"), test.terminal, "config push "+writeFile(t, test.file+edition)+test.flags)
		if got.code != test.code || strings.Contains(got.err, "undoes version "+later) != test.names || (written != "") != (test.code == ExitOK) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestOnlyTheNewEditionRefusesAnOldFile(t *testing.T) {
	for edition, want := range map[string]int{"edition: 1\n": ExitOK, "edition: 2\n": ExitRefused} {
		p := newPublishing()
		p.publish(edition+validConfig, true)
		got := run{fake: p.fake, stdin: validConfig}.do("config", "push", "-")
		if got.code != want || !strings.Contains(got.err, "undoes version 1.0.1") {
			t.Errorf("%s%+v", edition, got)
		}
	}
}

func TestNamesInAConfiguration(t *testing.T) {
	file := configWith("10.0.1.1:3306, 10.0.1.2:3306", "[db1, db2, db3]", "10.0.1.2:3306@2", "db2@2 # db2 is large",
		"users:", "    observers:\n      - db3\n    switch: {never: db2}\nswitch:\n  prefer: db1\nusers:")
	p := newPublishing()
	got := run{fake: p.fake, stdin: file}.do("config", "push", "-")
	for _, want := range []string{`write: "10.0.1.1:3306, 10.0.1.2:3306, [::1]:3306"`, "10.0.1.2:3306@2 # db2 is large", `- "[::1]:3306"`, "never: 10.0.1.2:3306", "prefer: 10.0.1.1:3306"} {
		if !strings.Contains(p.versions[0].Content, want) {
			t.Fatalf("no %s: %+v\n%s", want, got, p.versions[0].Content)
		}
	}
	for name, want := range map[string]string{"db9": "one of db1, db2, db3", "twin": "one of a:1, a:2", "10.0.1.1": "the port is missing"} {
		got := run{fake: p.fake, stdin: validConfig + "switch:\n  never: " + name + "\n"}.do("config", "validate", "-")
		if got.code != ExitBadInput || !strings.Contains(got.err, "-:14:") || !strings.Contains(got.err, want) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
