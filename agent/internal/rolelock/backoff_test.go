package rolelock

import (
	"errors"
	"testing"
)

func TestBackoff(t *testing.T) {
	var b Backoff
	no := errors.New("no")
	for range 10 {
		b.Ended(nil)
		b.Ended(no)
	}
	if b.Pause() != firstPause {
		t.Errorf("a success did not start it afresh: %v", b.Pause())
	}
	for range 10 {
		b.Ended(no)
	}
	if b.Pause() != lastPause {
		t.Errorf("it grew to %v", b.Pause())
	}
}
