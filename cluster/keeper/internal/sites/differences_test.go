package sites

import (
	"strings"
	"testing"
)

func TestOnlyHarmfulDifferencesAreNamed(t *testing.T) {
	here := clients{Settings: map[string]string{"sql_mode": "", "max_allowed_packet": "64"}, unlisted: true}
	main := clients{Settings: map[string]string{"sql_mode": "ANSI", "max_allowed_packet": "16"}, Users: map[string][]string{entryKey: {"web"}}}
	if got := here.differences(main); len(got) != 1 || !strings.HasPrefix(got[0], `sql_mode is "" here and "ANSI"`) {
		t.Errorf("the plan says %q", got)
	}
}
