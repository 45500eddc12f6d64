package settings

import "testing"

func TestSize(t *testing.T) {
	for text, want := range map[string]int64{"0": 0, "4096": 4096, "64MiB": 64 << 20, "1GiB": 1 << 30, "3KiB": 3 << 10, "64MB": 64e6, "1.5GiB": 3 << 29} {
		var s Size
		if err := s.Set(text); err != nil || int64(s) != want {
			t.Errorf("%s is %d, %v", text, s, err)
		}
		var back Size
		if err := back.Set(s.String()); err != nil || back != s {
			t.Errorf("%s is printed as %s", text, &s)
		}
	}
	for _, text := range []string{"", "-1", "64Mb", "MiB", "99999999999GiB"} {
		if err := new(Size).Set(text); err == nil {
			t.Errorf("%q is a size", text)
		}
	}
}
