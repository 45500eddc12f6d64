package health

import (
	"strings"
	"testing"
)

func TestUpgradeNamesItsNextStep(t *testing.T) {
	for versions, want := range map[string]string{
		"10.6 10.11 10.6":          "upgrade c:1 to mariadb 10.11",
		"10.11 11.8,stopped 10.11": "wait until b:1 replicates",
		"10.11 11.8 down":          "bring c:1 back",
		"10.11 11.8 11.8":          "no way back to mariadb 10.11",
		"11.8 10.11 11.8":          "upgrade b:1 to mariadb 11.8. Then take a full backup",
		"11.8 11.8 11.8":           "",
		"down 10.11 10.11":         "",
	} {
		g, servers := rehearsed()
		for i, v := range strings.Fields(versions) {
			v, stopped := strings.CutSuffix(v, ",stopped")
			servers[i].Receiving = !stopped
			servers[i].Rehearsal.Series = "mariadb " + v
			if v == "down" {
				servers[i].MySQL.Status = 0
			}
		}
		found := judgeRehearsals(g, servers)
		if (len(found) == 0) != (want == "") || want != "" && !strings.Contains(found[0].Remedy, want) {
			t.Errorf("%s: %+v, want %q", versions, found, want)
		}
	}
}
