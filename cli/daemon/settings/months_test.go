package settings

import (
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestMinutesThatMayBeMonthsGetAWarning(t *testing.T) {
	for arg, warnings := range map[string]int{"--age=6m": 1, "--every=1m": 1, "--age=6m0s": 0, "--age=30d": 0, "--wait=6m": 0} {
		fs := pflag.NewFlagSet("", pflag.ContinueOnError)
		set, err := New("test", []Flag{
			{Name: "age", Value: new(168 * time.Hour), Usage: "age"},
			{Name: "every", Value: new(time.Duration), Long: true, Usage: "interval"},
			{Name: "wait", Value: new(time.Second), Usage: "timeout"},
		}, fs)
		if err != nil {
			t.Fatal(err)
		}
		if err := fs.Parse([]string{arg}); err != nil || len(set.Warnings()) != warnings {
			t.Errorf("%s: %q, %v", arg, set.Warnings(), err)
		}
	}
}
