package phrase

import (
	"strings"
	"testing"
)

func TestUpToFatalSignal(t *testing.T) {
	for log, want := range map[string]int{
		"InnoDB: Assertion failure|[ERROR] mariadbd got signal 6 ;|Core pattern: core":      2,
		"UTC - mysqld got signal 11 ;|mysqld (mysqld 8.4.2) starting as process 7|Aborting": 3,
		"ready for connections": 1,
	} {
		if got := UpToFatalSignal(strings.Split(log, "|")); len(got) != want {
			t.Errorf("%s: %q", log, got)
		}
	}
}
