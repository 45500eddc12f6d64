package child

import (
	"os"
	"testing"
	"time"
)

func TestActivity(t *testing.T) {
	var a Activity
	a.Advanced(os.Getpid)
	if err := os.WriteFile(os.DevNull, make([]byte, leastActivity), 0); err != nil {
		t.Fatal(err)
	}
	a.looked = (time.Time{})
	if !a.Advanced(os.Getpid) {
		t.Error("a write is no progress")
	}
	a.looked = (time.Time{})
	if a.Advanced(func() int { return 0 }) {
		t.Error("a missing process makes progress")
	}
}
