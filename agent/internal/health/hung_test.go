package health

import (
	"testing"
	"time"
)

func TestHangTimer(t *testing.T) {
	type look struct {
		after    time.Duration
		answered bool
	}
	no := look{3 * time.Second, false}
	for _, test := range []struct {
		name  string
		looks []look
		then  time.Duration // asked so long after the last look
		want  time.Duration
	}{
		{"never looked at", nil, 0, 0},
		{"it answers", []look{{0, true}, {time.Second, true}}, 0, 0},
		{"two looks say too little", []look{no, no}, time.Second, 0},
		{"three", []look{no, no, no}, time.Second, 7 * time.Second},
		{"one answer refutes all", []look{no, no, no, no, {3 * time.Second, true}, no}, time.Second, 0},
		{"this agent stood still: it looks anew", []look{no, no, no, {time.Minute, false}}, 0, 0},
		{"and counts from then", []look{no, no, no, {time.Minute, false}, no, no}, 0, 6 * time.Second},
		{"this agent stands still now", []look{no, no, no}, time.Minute, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			var m hangTimer
			now := time.Now()
			for _, l := range test.looks {
				now = now.Add(l.after)
				m.look(now, l.answered)
			}
			if got := m.duration(now.Add(test.then)); got != test.want {
				t.Errorf("mute for %v, want %v", got, test.want)
			}
		})
	}
}
