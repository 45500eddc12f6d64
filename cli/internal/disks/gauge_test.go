package disks

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const percent = 1 << 30 // of the tests' volume

// use is what fills the volume in one minute, in percent.
type use struct{ tables, binlogs, work, inodes float64 }

func (u use) at(now time.Time) (api.Volume, count) {
	c := count{at: now, used: int64((u.tables + u.binlogs + u.work) * percent)}
	c.BinaryLogs, c.WorkFiles = int64(u.binlogs*percent), int64(u.work*percent)
	return api.Volume{
		Holds: []string{api.VolumeData}, UsedBytes: c.used, FreeBytes: 100*percent - c.used, Contents: c.contents(),
		UsedInodes: int64(u.inodes), FreeInodes: 100 - int64(u.inodes),
	}, c
}

func TestGauge(t *testing.T) {
	during := func(m, from, to, value float64) float64 {
		if m < from || m >= to {
			return 0
		}
		return value
	}
	for _, tt := range []struct {
		name    string
		purging bool
		use     func(minute float64) use
		want    string // each change, after its minute
	}{
		{"70 %", false, func(float64) use { return use{tables: 70} }, ""},
		{"94 %", false, func(m float64) use { return use{tables: 50 + during(m, 10, 20, 44)} }, "11:warning 20:"},
		{"98 %", false, func(m float64) use { return use{tables: 50, work: during(m, 10, 20, 48)} }, "11:critical 20:"},
		{"82 % for a moment", false, func(m float64) use { return use{tables: 50 + during(m, 10, 14, 32)} }, ""},
		{"82 % at the start", false, func(float64) use { return use{tables: 82} }, "1:warning"},
		{"around the mark", false, func(m float64) use { return use{tables: 77 + during(m, 10, 40, 2) + during(m, 10, 20, 2)} }, "15:warning 40:"},
		{"inodes", false, func(m float64) use { return use{tables: 10, inodes: during(m, 10, 20, 93)} }, "11:warning 20:"},
		{"a clone", false, func(m float64) use { return use{tables: 47, work: during(m, 0, 94, m/2)} }, ""},
		{"work files that stay", false, func(float64) use { return use{tables: 47, work: 47} }, "60:warning"},
		{"an import", false, func(m float64) use { return use{tables: 10 + 3*min(max(m-65, 0), 20)} }, ""},
		{"growth with a pause", false, func(m float64) use { return use{tables: 10 + min(m, 75)/4} }, "60:warning(about 5 h)"},
		{"fast growth", false, func(m float64) use { return use{tables: min(m, 99)} }, "60:critical(about 40 min)"},
		{"logs that stay", false, func(m float64) use { return use{tables: 10, binlogs: m / 4} }, "60:warning(about 5 h)"},
		{"logs that will go", true, func(m float64) use { return use{tables: 10, binlogs: m / 4} }, ""},
	} {
		var g gauge
		var was api.Severity
		var changes []string
		for minute := range 110 {
			now := time.Unix(int64(60*minute), 0)
			v, c := tt.use(float64(minute)).at(now)
			g.judge(now, &v, c, tt.purging)
			if v.Severity != was {
				changes = append(changes, strings.TrimSuffix(fmt.Sprintf("%d:%s(%s)", minute, v.Severity, v.FullIn()), "()"))
			}
			was = v.Severity
		}
		if got := strings.Join(changes, " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestSurplus(t *testing.T) {
	for u, want := range map[use]int64{{binlogs: 79}: 0, {binlogs: 82}: 7, {binlogs: 50, work: 38}: 0, {binlogs: 50, work: 42}: 7} {
		if got := (surplus(u.at(time.Unix(0, 0))) + percent/2) / percent; got != want {
			t.Errorf("%+v: frees %d %%, want %d", u, got, want)
		}
	}
}
