package wait

import (
	"testing"
	"time"
)

func TestWindow(t *testing.T) {
	var w Window
	for _, event := range []struct {
		second int64
		want   bool
	}{{0, true}, {1, true}, {1, false}, {59, false}, {60, true}, {150, true}, {151, true}, {209, false}, {210, true}} {
		if got := w.Allow(time.Unix(event.second, 0), 2, time.Minute); got != event.want {
			t.Errorf("with two events a minute, Allow at second %d = %t", event.second, got)
		}
	}
}
