package series

import "testing"

func TestUntested(t *testing.T) {
	for version, want := range map[string]string{
		"": "", "10.11.14-MariaDB-0+deb12u2-log": "", "8.0.36-28.1": "", "9.7.4-2": "",
		"12.3.2-MariaDB": "MariaDB 12.3", "11.4.5-MariaDB-log": "MariaDB 11.4", "9.1.0": "MySQL 9.1", "10.11.0": "MySQL 10.11",
	} {
		if got := Untested(version); got != want {
			t.Errorf("%q: got %q, want %q", version, got, want)
		}
	}
}
