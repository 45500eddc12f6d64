package exit

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// TestEveryCodeHasAnExit holds the table total: a new code needs a place in it.
func TestEveryCodeHasAnExit(t *testing.T) {
	for _, code := range api.Codes() {
		exit, ok := apiExit[code]
		if !ok {
			t.Errorf("%s (%d) has no exit code", code, int32(code))
			continue
		}
		if !slices.ContainsFunc(Meanings, func(e struct {
			Code  int
			Name  string
			Means string
		}) bool {
			return e.Code == exit
		}) {
			t.Errorf("%s has exit code %d, which is not documented", code, exit)
		}
	}
	if len(apiExit) != len(api.Codes()) {
		t.Errorf("%d codes have an exit, there are %d", len(apiExit), len(api.Codes()))
	}
}
