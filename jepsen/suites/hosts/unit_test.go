package hosts

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"
)

func TestParseUnit(t *testing.T) {
	u, err := parseUnit("x", "[Unit]\nDescription=a = b\n[Service]\nType=notify\nUser=mysql\nExecStartPre=/bin/one \\\n  two\nExecStart=/bin/x $OPTIONS\nRestart=on-abnormal\nRestartSec=5s\nTimeoutStopSec=900\nSendSIGKILL=no\n"+
		"# a drop-in\n[Service]\nExecStartPre=\nExecStartPre=+/bin/three\n")
	if err != nil {
		t.Fatal(err)
	}
	if !u.notifies || u.user != "mysql" || u.restart != "on-abnormal" || u.pause != 5*time.Second || u.stopTime != 15*time.Minute || u.kills {
		t.Errorf("%+v", u)
	}
	if !slices.Equal(u.pre, []string{"+/bin/three"}) {
		t.Errorf("an empty ExecStartPre does not take back those before it: %q", u.pre)
	}
}

func TestPackagedUnitsAreUnderstood(t *testing.T) {
	for _, name := range []string{"zerokeeper", "zeroproxy", "zeroagent"} {
		text, err := os.ReadFile("../../../cli/deploy/systemd/" + name + ".service")
		if err == nil {
			_, err = parseUnit(name, string(text))
		}
		if err != nil {
			t.Error(err)
		}
	}
}

// TestUnitsThatAreRefused: a slip in the manual is found here, and not at a reader's first start.
func TestUnitsThatAreRefused(t *testing.T) {
	for _, text := range []string{
		"[Service]\nExecStart=/bin/x\nRestrat=always\n",
		"[Service]\nExecStart=/bin/x\nRestart=sometimes\n",
		"[Service]\nExecStart=/bin/x\nType=forking\n",
		"[Service]\nExecStart=/bin/x\nRestartSec=soon\n",
		"[Service]\nUser=zero\n",
		"[Sevrice]\nExecStart=/bin/x\n",
		"[Service]\nExecStart\n",
	} {
		if u, err := parseUnit("x", text); !errors.Is(err, ErrUnit) {
			t.Errorf("%q is accepted: %+v, %v", text, u, err)
		}
	}
}

func TestWords(t *testing.T) {
	variable := func(name string) string { return map[string]string{"TWO": "a b"}[name] }
	for _, tt := range []struct {
		line string
		want []string
	}{
		{"/bin/x  one", []string{"/bin/x", "one"}},
		{"/bin/x $TWO $NONE", []string{"/bin/x", "a", "b"}},
		{`/bin/sh -c "a 'b' c" ''`, []string{"/bin/sh", "-c", "a 'b' c", ""}},
	} {
		if got, err := words(tt.line, variable); err != nil || !slices.Equal(got, tt.want) {
			t.Errorf("%q: %q, %v; want %q", tt.line, got, err, tt.want)
		}
	}
	for _, line := range []string{"", `/bin/sh "a`} {
		if got, err := words(line, variable); !errors.Is(err, ErrUnit) {
			t.Errorf("%q is accepted: %q, %v", line, got, err)
		}
	}
}
