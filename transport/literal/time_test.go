package literal

import (
	"testing"
	"time"
)

func TestTimeReadsWhatZeroPrints(t *testing.T) {
	want := time.Date(2027, 1, 2, 14, 29, 0, 0, time.UTC)
	for text, hasZone := range map[string]bool{
		"2027-01-02 14:29:00 UTC": true, "2027-01-02 14:29 UTC": true, "2027-01-02T14:29:00Z": true, "2027-01-02T14:29:00.000000000Z": true,
		"2027-01-02 15:29:00+01:00": true, "2027-01-02T15:29:00.000+0100": true, "20270102T142900Z": true, want.String(): true,
		"2027-01-02 14:29:00.000": false, "2027-01-02 14:29:00": false, " 2027-01-02  14:29": false,
	} {
		if got, zoned, err := Time(text); err != nil || !got.Equal(want) || zoned != hasZone {
			t.Errorf("%q: got %v, %v, %v", text, got, zoned, err)
		}
	}
	for _, text := range []string{"", "14:29", "2027-01-02 14:29:00 CET", "2027-01-02-14:30", "2027-02-30", "1798900140"} {
		if got, _, err := Time(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func TestDurationReadsWhatZeroPrints(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"14 days": 336 * time.Hour, "1 hour": time.Hour, "6 minutes": 6 * time.Minute, "30 seconds": 30 * time.Second, "250 ms": time.Second / 4, "6 months": 0,
	} {
		if got, err := Duration(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	}
}
