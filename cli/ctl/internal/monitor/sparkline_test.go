package monitor

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

func TestSparkline(t *testing.T) {
	steady := strings.Repeat("5 ", 999)
	for numbers, want := range map[string]string{
		"7":                        "▁",
		"NaN Inf":                  "",
		"-1.7e308 timeout 1.7e308": "▁ █",
		"0 " + steady + "7 5":      "▁" + strings.Repeat("▆", sparkWidth-2) + "█",
	} {
		var values []api.HistoryValue
		for i, number := range strings.Fields(numbers) {
			values = append(values, api.HistoryValue{Clock: int64(i + 1), Value: number, Unsupported: number == "timeout"})
		}
		var out strings.Builder
		w := text.NewWriter(&out, false)
		drawSparkline(w, values)
		if err := w.Flush(); err != nil || strings.Split(out.String(), "\n")[0] != want {
			t.Errorf("%.30s: drew %q, want %q: %v", numbers, &out, want, err)
		}
	}
}
