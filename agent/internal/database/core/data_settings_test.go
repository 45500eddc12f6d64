package core

import (
	"testing"
	"time"
)

func TestSystemZoneFile(t *testing.T) {
	file, err := SystemZone{Name: "NST", Offsets: "0:-12600 1000:-9000 2000:-12600 4000000000:3600"}.File()
	if err != nil {
		t.Fatal(err)
	}
	zone, err := time.LoadLocationFromTZData("", file)
	if err != nil {
		t.Fatal(err)
	}
	for at, want := range map[int64]int{-1: -12600, 999: -12600, 1000: -9000, 1999: -9000, 2000: -12600, 4100000000: 3600} {
		if _, got := time.Unix(at, 0).In(zone).Zone(); got != want {
			t.Errorf("offset %d at %d, want %d", got, at, want)
		}
	}
	for _, bad := range []string{"", "0", "0:x", "0:0  1:1"} {
		if _, err := (SystemZone{Offsets: bad}).File(); err == nil {
			t.Errorf("%q makes a file", bad)
		}
	}
}
