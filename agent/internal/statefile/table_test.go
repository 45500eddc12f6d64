package statefile

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the list of the agent's files in DESIGN.md")

// The page is generated from its heading "State files" on.
func TestManual(t *testing.T) {
	const page, heading = "DESIGN.md", "## State files\n"
	synced := map[Storage]string{Synced: "yes", SyncedPublic: "yes", Unsynced: "no", InPlace: "no"}
	damage := map[Damage]string{Refuse: "Refused", AssumeWorst: "Worst case", Discard: "Discarded", Ignore: "Ignored"}
	failure := map[Failure]string{FailsOperation: "fails", Repeated: "repeated", OwnerRepeats: "next update"}
	files := heading + "\n| File | Content | Synced | If damaged | Failed write | Cleared by |\n|---|---|---|---|---|---|\n"
	others := "\n## Other entries\n\n| Name | Content |\n|---|---|\n"
	for _, r := range Rows() {
		if r.Storage == Unmanaged {
			others += fmt.Sprintf("| `%s` | %s |\n", r.Name, r.Content)
			continue
		}
		if r.Content == "" || damage[r.Damage] == "" || r.Consequence == "" || failure[r.Failure] == "" {
			t.Errorf("the row of %s has an empty cell", r.Name)
		}
		var events []string
		for _, event := range r.ClearedBy {
			events = append(events, string(event))
		}
		files += fmt.Sprintf("| `%s` | %s | %s | %s. %s | %s | %s |\n",
			r.Name, r.Content, synced[r.Storage], damage[r.Damage], r.Consequence, failure[r.Failure], strings.Join(events, ", "))
	}
	got, err := os.ReadFile(page)
	must(t, err)
	intro, _, _ := strings.Cut(string(got), heading)
	if want := intro + files + others; *update {
		must(t, os.WriteFile(page, []byte(want), 0o644))
	} else if string(got) != want {
		t.Errorf("%s is out of date: run go test ./agent/internal/statefile -update", page)
	}
}
