package ctl

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

func retaining(retention string) string {
	return strings.Replace(validConfig, "name: orders\n", "name: orders\n    backup:\n      storage: /b\n      retention: "+retention+"\n", 1)
}

func TestAShorterRetentionIsCountedAndConfirmed(t *testing.T) {
	for _, c := range []struct {
		value, typed, flags, says string // nothing typed: no terminal
		publishes, confirms       bool
	}{
		{"30s", "y\n", "", "from 14 days to 30 seconds: 13 of 14 full backups", true, true},
		{"6m", "n\n", "", "minutes, not months", false, false},
		{"6m", "", "", "to 6 minutes: 13 of 14", true, false},
		{"30s", "n\n", " --yes", "13 of 14", true, false},
		{"2d", "n\n", "", "13 of 14", false, false},
		{"2d", "", "", "13 of 14", true, false},
		{"30d", "n\n", "", "", true, false},
	} {
		for _, command := range []string{"config push " + writeFile(t, retaining(c.value)) + " --expect 1.0.3", "config rollback"} {
			old := retaining("14d")
			if command == "config rollback" {
				old = retaining(c.value)
			}
			f := versioned(old, retaining("14d"))
			keepersAt(f, 23)
			f.handlers[api.BackupExpiry] = say(api.ExpiryCount{Backups: 14, Expired: 13})
			got, written := typing(t.Context(), f, strings.NewReader(c.typed), c.typed != "", command+c.flags)
			confirms := strings.Contains(written, `"confirmRetention":"orders"`)
			if !strings.Contains(got.err, c.says) || (got.code == ExitOK) != c.publishes || (written != "") != c.publishes || confirms != c.confirms {
				t.Errorf("%s, %+v: %+v, wrote %q", command, c, got, written)
			}
		}
	}
}

func keepersAt(f *fake, levels ...uint32) {
	var view api.ClusterViewAnswer
	for _, level := range levels {
		view.Members = append(view.Members, api.Member{FeatureLevel: level})
	}
	f.handlers[api.ClusterView] = say(view)
}

func TestOlderKeepersGetNoUnconfirmedRetention(t *testing.T) {
	for _, c := range []struct {
		live, value      string
		leader, follower uint32
		kept             string
	}{
		{retaining("14d"), "30s", 22, 22, "336h0m0s"}, {retaining("14d"), "30s", 23, 22, "336h0m0s"}, {validConfig, "30s", 22, 23, "0s"},
		{retaining("14d"), "30s", 23, 23, ""}, {retaining("14d"), "2d", 22, 22, ""},
	} {
		for command, old := range map[string]string{"config rollback": retaining(c.value), "config push --expect 1.0.3 " + writeFile(t, retaining(c.value)): c.live} {
			f := versioned(old, c.live)
			keepersAt(f, c.leader, c.follower)
			if c.leader == 23 {
				f.handlers[api.BackupExpiry] = say(api.ExpiryCount{})
			}
			got, written := typing(t.Context(), f, nil, false, command)
			keeps, warns := strings.Contains(written, "retention: "+c.kept+`\n`), strings.Contains(got.err, "keeps its backups")
			uncounted := strings.Contains(got.err, "too old to count")
			if got.code != ExitOK || written == "" || keeps != (c.kept != "") || warns != keeps || uncounted != (c.leader == 22) {
				t.Errorf("%s, %+v: %+v, wrote %q", command, c, got, written)
			}
		}
	}
	withoutOrders := strings.ReplaceAll(validConfig, "orders", "catalog")
	if got, written := typing(t.Context(), versioned(retaining("30s"), withoutOrders), nil, false, "config rollback"); written != "" {
		t.Errorf("a push has brought a removed group back: %+v", got)
	}
}

func TestAnUnlikelySettingIsQuestioned(t *testing.T) {
	f := versioned(validConfig, validConfig)
	f.handlers[api.SettingsShow] = say(api.SettingsAnswer{})
	got, written := typing(t.Context(), f, strings.NewReader("n\n"), true, "group set orders tmp_table_size=64")
	if written != "" || !strings.Contains(got.err, "64 bytes") || !strings.Contains(got.err, "[y/N]") {
		t.Errorf("%+v, wrote %q", got, written)
	}
}

func TestANewBareNumberIsRefused(t *testing.T) {
	slip := writeFile(t, retaining("30"))
	for command, says := range map[string]string{
		"config push --yes " + slip: "write 30d for 30 days, or 30s", "config validate " + slip: "write 30d", "group set orders wait_timeout=10m": "write 600 for 10 minutes",
	} {
		for _, terminal := range []bool{false, true} {
			f := versioned(validConfig, retaining("14d"))
			f.handlers[api.SettingsShow] = say(api.SettingsAnswer{})
			if got, written := typing(t.Context(), f, strings.NewReader("y\n"), terminal, command); got.code != ExitBadInput || written != "" || !strings.Contains(got.err, says) {
				t.Errorf("%s: %+v, wrote %q", command, got, written)
			}
		}
	}
}

func TestAStoredBareNumberStays(t *testing.T) {
	stored := retaining("1209600")
	for command, live := range map[string]string{
		"config push --yes " + writeFile(t, stored+"# edited\n"): stored, "config validate " + writeFile(t, stored): stored, "server add 10.9.9.9:3306": stored,
		"config push --yes " + writeFile(t, stored): retaining("7d"), "config rollback --yes": retaining("7d"),
	} {
		f, old := versioned(stored, live), oldConfig
		old.Digest = conf.Digest([]byte(stored))
		if live != stored {
			f.handlers[api.ConfigList] = say(api.ConfigListAnswer{Configs: []api.ConfigInfo{liveConfig, old}})
		}
		f.handlers[api.BackupExpiry] = say(api.ExpiryCount{})
		got, written := typing(t.Context(), f, nil, false, command)
		if got.code != ExitOK || strings.Contains(written, `"content"`) && !strings.Contains(written, `retention: 1209600\n`) {
			t.Errorf("%s: %+v, wrote %q", command, got, written)
		}
	}
}

func TestAPushKeepsBackupsAndReceivers(t *testing.T) {
	file := writeFile(t, validConfig)
	live := retaining("30d") + "notify:\n  - {name: dba, kind: mail, address: '${secret:notify.a}'}\n"
	for _, terminal := range []bool{false, true} {
		for _, flags := range []string{"", " --yes"} {
			got, written := typing(t.Context(), versioned(validConfig, live), strings.NewReader("n\n"), terminal, "config push "+file+flags)
			keeps := strings.Contains(written, "retention: 30d") && strings.Contains(written, "secret:notify.a")
			if got.code != ExitOK || !keeps || !strings.Contains(got.err, "backup disable orders") || strings.Contains(got.err, "undoes") {
				t.Errorf("%q, terminal %v: %+v, wrote %q", flags, terminal, got, written)
			}
		}
	}
	if got, _ := typing(t.Context(), versioned(validConfig, live), nil, false, "config diff "+file); got.code != ExitOK || strings.Contains(got.out, "-notify:") {
		t.Errorf("the difference is not that of a push: %+v", got)
	}
	if got, written := typing(t.Context(), versioned(validConfig, live+"future: 1\n"), nil, false, "config push --yes "+file); written != "" {
		t.Errorf("a version that zeroctl cannot read has lost its sections: %+v", got)
	}
	later := strings.Replace(live, "name: app", "name: web", 1)
	if got, _ := typing(t.Context(), versioned(validConfig, later), nil, false, "config push "+file); !strings.Contains(got.err, "undoes version 1.0.3") {
		t.Errorf("the kept sections hide the file's age: %+v", got)
	}
}
