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
			f.handlers[api.BackupExpiry] = say(api.ExpiryCount{Backups: 14, Expired: 13})
			got, written := typing(t.Context(), f, strings.NewReader(c.typed), c.typed != "", command+c.flags)
			confirms := strings.Contains(written, `"confirmRetention":"orders"`)
			if !strings.Contains(got.err, c.says) || (got.code == ExitOK) != c.publishes || (written != "") != c.publishes || confirms != c.confirms {
				t.Errorf("%s, %+v: %+v, wrote %q", command, c, got, written)
			}
		}
	}
}

func TestOlderKeepersGetNoUnconfirmedRetention(t *testing.T) {
	for value, publishes := range map[string]bool{"30": false, "2d": true} {
		got, written := typing(t.Context(), versioned(retaining(value), retaining("14d")), nil, false, "config rollback")
		if (written != "") != publishes || !strings.Contains(got.err, "too old to count") {
			t.Errorf("%s: %+v, wrote %q", value, got, written)
		}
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
