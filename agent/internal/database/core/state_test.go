package core

import (
	"errors"
	"strconv"
	"strings"
	"testing"
)

func TestParseProc(t *testing.T) {
	tests := []struct {
		name, loadavg, meminfo string
		want                   Load
		ok                     bool
	}{
		{"usual", "0.50 1.25 2.00 1/100 4242\n", "MemTotal:  2048 kB\nMemFree: 1 kB\nMemAvailable:   1024 kB\n",
			Load{Load1: .5, Load5: 1.25, Load15: 2, MemTotal: 2 << 20, MemAvailable: 1 << 20}, true},
		{"short", "0.50 1.25", "", Load{}, false},
		{"no number", "a b c", "", Load{}, false},
		{"old kernel", "0 0 0 1/1 1", "MemTotal: 2048 kB\n", Load{}, false},
		{"nonsense", "0 0 0 1/1 1", "MemTotal: many kB\n", Load{}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var l Load
			err := l.parseLoadavg(strings.NewReader(tt.loadavg))
			if err == nil {
				err = l.parseMeminfo(strings.NewReader(tt.meminfo))
			}
			if (err == nil) != tt.ok || tt.ok && l != tt.want {
				t.Errorf("%+v, %v", l, err)
			}
		})
	}
}

func TestVersions(t *testing.T) {
	tests := []struct {
		text      string
		series    string
		supported bool
	}{
		{"10.11.19-MariaDB-0+deb12u1-log", "mariadb 10.11", true},
		{"10.6.4-MariaDB", "mariadb 10.6", true},
		{"11.4.2-MariaDB-ubu2404", "mariadb 11.4", true},
		{"10.5.23-MariaDB", "mariadb 10.5", false},
		{"5.7.44-log", "mysql 5.7", false},
		{"8.0.32", "mysql 8.0", false},
		{"8.0.33", "mysql 8.0", true},
		{"8.0.36-28.1", "mysql 8.0", true},
		{"9.7.4-1", "mysql 9.7", true},
		{"8.4.0-commercial", "mysql 8.4", true},
	}
	for _, tt := range tests {
		v, err := ParseVersion(tt.text)
		if err != nil || v.Series() != tt.series || (v.Supported() == nil) != tt.supported {
			t.Errorf("%s: %+v, %v, %v", tt.text, v, err, v.Supported())
		}
		if serr := v.Supported(); serr != nil && !errors.Is(serr, ErrUnsupported) {
			t.Errorf("%s: %v", tt.text, serr)
		}
	}
	for _, text := range []string{"", "MariaDB", "10.11", "a.b.c", "1.2.99999999999", strconv.Itoa(1 << 20)} {
		if v, err := ParseVersion(text); !errors.Is(err, ErrUnsupported) {
			t.Errorf("%q: %+v, %v", text, v, err)
		}
	}
}
