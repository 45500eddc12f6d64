package daemon

import (
	"os/exec"
	"strings"
	"testing"
)

func TestInstalledVersion(t *testing.T) {
	for module, want := range map[string]string{
		"v0.0.0-20261229003310-0123456789ab":   release + "+g0123456789ab",
		"v0.3.1-0.20261229003310-0123456789ab": release + "+g0123456789ab",
		"v0.5.0-rc1":                           "0.5.0-rc1",
	} {
		if got := installedVersion(module); got != want {
			t.Errorf("%s: got %s, want %s", module, got, want)
		}
	}
}

// The packages up to 0.3 are called 0.0.0+COMMITS.gCOMMIT. apt must take a new one for an upgrade.
func TestPackageSortsAfterOlderOnes(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "../../.ci/version.sh").Output()
	version := strings.TrimSpace(string(out))
	if err != nil || !strings.HasPrefix(version, release) {
		t.Fatalf("version.sh printed %q, %v; want %s first", version, err, release)
	}
	if _, err := exec.LookPath("dpkg"); err != nil {
		t.Skip(err)
	}
	final := strings.TrimSuffix(release, "-dev") + "+99999.g0"
	order := []string{"0.0.0+99999.g60f2ae5d", "0.3.0", "0.4.0", strings.ReplaceAll(version, "-", "~"), final}
	for i, newer := range order[1:] {
		if err := exec.CommandContext(t.Context(), "dpkg", "--compare-versions", order[i], "lt", newer).Run(); err != nil {
			t.Errorf("%s does not sort before %s: %v", order[i], newer, err)
		}
	}
}
