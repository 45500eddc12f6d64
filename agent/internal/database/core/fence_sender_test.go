package core

import (
	"fmt"
	"os"
	"testing"
)

func TestSenderHasEnded(t *testing.T) {
	const noProcess = 1 << 22 // Linux's ids are lower
	for comment, want := range map[string]bool{
		fenceComment(noProcess):                                    true,
		fenceComment(os.Getpid()):                                  false,
		fmt.Sprintf(fenceSender, pidNamespace()+1, noProcess, "A"): false,
		" /* OF0AN0OLDER0AGENT */":                                 false,
		"":                                                         false,
	} {
		if got := senderHasEnded(comment); got != want {
			t.Errorf("%q: %v, want %v", comment, got, want)
		}
	}
}
