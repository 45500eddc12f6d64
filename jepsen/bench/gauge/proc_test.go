package gauge

import (
	"os"
	"testing"
	"time"
)

func TestProc(t *testing.T) {
	for begin := time.Now(); time.Since(begin) < 50*time.Millisecond; { // to have used some
	}
	if used, err := ProcessorTime(os.Getpid()); err != nil || used <= 0 {
		t.Errorf("processor time %v, %v", used, err)
	}
	if mib, err := Memory(os.Getpid()); err != nil || mib < 1 || mib > 10_000 {
		t.Errorf("%v MiB, %v", mib, err)
	}
	if _, err := ProcessorTime(-1); err == nil {
		t.Error("a process that cannot be has processor time")
	}
}
