package ctl

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func retaining(retention string) string {
	return strings.Replace(validConfig, "name: orders\n", "name: orders\n    backup:\n      storage: /b\n      retention: "+retention+"\n", 1)
}

func TestAShorterRetentionIsCountedAndConfirmed(t *testing.T) {
	for _, c := range []struct {
		value, typed, flags, says string // nothing typed: no terminal
		publishes, confirms       bool
	}{
		{"30", "y\n", "", "from 14 days to 30 seconds: 13 of 14 full backups", true, true},
		{"6m", "n\n", "", "minutes, not months", false, false},
		{"6m", "", "", "to 6 minutes: 13 of 14", true, false},
		{"30", "n\n", " --yes", "13 of 14", true, false},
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
		{retaining("14d"), "30", 22, 22, "336h0m0s"}, {retaining("14d"), "30", 23, 22, "336h0m0s"}, {validConfig, "30", 22, 23, "0s"},
		{retaining("14d"), "30", 23, 23, ""}, {retaining("14d"), "2d", 22, 22, ""},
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
	if got, written := typing(t.Context(), versioned(retaining("30"), withoutOrders), nil, false, "config rollback"); written != "" {
		t.Errorf("a push has brought a removed group back: %+v", got)
	}
}

func TestAnUnlikelySettingIsQuestioned(t *testing.T) {
	f := versioned(validConfig, validConfig)
	f.handlers[api.SettingsShow] = say(api.SettingsAnswer{})
	got, written := typing(t.Context(), f, strings.NewReader("n\n"), true, "group set orders wait_timeout=10m")
	if written != "" || !strings.Contains(got.err, "10485760 seconds") || !strings.Contains(got.err, "[y/N]") {
		t.Errorf("%+v, wrote %q", got, written)
	}
}
