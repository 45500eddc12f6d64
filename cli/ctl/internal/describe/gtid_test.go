package describe

import "testing"

func TestATableShowsWhatASetAdds(t *testing.T) {
	const old, now = "aaaaaaaa-0000-0000-0000-000000000000:1-900,", "bbbbbbbb-0000-0000-0000-000000000000"
	want := map[string]string{old + now + ":1-7": "common", old + now + ":1-7:9": "common + " + now + ":9", "": "", "unknown": "unknown"}
	common := CommonOf(old+now+":1-7:9", "", "unknown", old+now+":1-7")
	for text, cell := range want {
		if got := common.Cell(text); got != cell {
			t.Errorf("%q is shown as %q, want %q", text, got, cell)
		}
	}
	if got := CommonOf("0-1-5", "0-1-9").Cell("0-1-9"); got != "0-1-9" {
		t.Errorf("MariaDB's position is shown as %q", got)
	}
}
