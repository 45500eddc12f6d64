package rehearsal

import (
	"strings"
	"testing"
)

func TestJudgeStop(t *testing.T) {
	const (
		hands  = "ExecStop={ path=/usr/bin/zeroagent ; argv[]=/usr/bin/zeroagent hand-over ; ignore_errors=yes }\n"
		fences = "ExecStop={ path=/usr/bin/zeroagent ; argv[]=/usr/bin/zeroagent prepare-stop ; ignore_errors=yes }\n"
		after  = "After=network.target zeroagent.service\n"
	)
	for properties, want := range map[string]string{
		hands + fences + after: "", fences + after: "does not run", fences + hands + after: "another ExecStop", hands + "After=network.target\n": "lacks After",
	} {
		found := judgeStop("mysql.service", "zeroagent.service", properties)
		if (len(found) == 0) != (want == "") || want != "" && !strings.Contains(found[0].Text, want) {
			t.Errorf("%s: %+v, want %q", properties, found, want)
		}
	}
}
