package tuning

import "testing"

func TestAShareIsNotRoundedUp(t *testing.T) {
	for _, c := range []struct {
		version                string
		options                map[string]string
		processors, size, want uint64 // MiB
	}{
		{"8.0.33", nil, 2, 1152, 1024},
		{"8.0.33", nil, 2, 896, 896},
		{"8.0.33", nil, 2, 64, 64},
		{"8.0.33", map[string]string{poolInstances: "1"}, 2, 1152, 1152},
		{"8.0.33", map[string]string{poolChunk: "256M"}, 2, 3200, 2048},
		{"8.4.2", nil, 2, 1152, 1152},
		{"8.4.2", nil, 12, 3200, 3072},
	} {
		if got := PoolOf(c.version, c.options).fit(c.size<<20, c.processors) >> 20; got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
	for value, want := range map[string]string{Auto: "1G", "40%": "1G", "1152M": "1152M"} {
		if got, err := PoolOf("8.0.33", nil).Resolve("mysql", BufferPool, value, 3900<<20); err != nil || Short(BufferPool, got) != want {
			t.Errorf("%s: got %s, %v", value, got, err)
		}
	}
}
