package eligibility

import (
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the table in "+designPage)

const (
	designPage = "DESIGN.md"
	tableHead  = "| condition | failover | switchover | split reads | donor | readiness |\n|---|---|---|---|---|---|\n"
)

func TestDesignHasTheTable(t *testing.T) {
	page, err := os.ReadFile(designPage)
	if err != nil {
		t.Fatal(err)
	}
	words := map[effect]string{bars: " **no**", demotes: " last", checked: " checked"}
	keys := regexp.MustCompile(`\w+_\w+|\bnever\b`)
	want, _, _ := strings.Cut(string(page), tableHead)
	want += tableHead
	for _, row := range table {
		want += "| " + keys.ReplaceAllString(row.condition.summary, "`$0`") + " |"
		for _, e := range row.effects {
			want += words[e] + " |"
		}
		want += "\n"
	}
	if *update {
		if err := os.WriteFile(designPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Errorf("%s is out of date: run this test with -update", designPage)
	}
}
