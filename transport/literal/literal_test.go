package literal

import (
	"math"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"
)

func check[T any](t *testing.T, read func(string) (T, error), good map[string]T, bad ...string) {
	t.Helper()
	for text, want := range good {
		if got, err := read(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q is %#v, %v; want %#v", text, got, err, want)
		}
	}
	for _, text := range append(bad, `S3cr3t"`) {
		if got, err := read(text); err == nil || strings.Contains(err.Error(), "S3cr3t") {
			t.Errorf("%q is %#v, %v; want an error that does not quote it", text, got, err)
		}
	}
}

func TestBool(t *testing.T) {
	check(t, Bool, map[string]bool{"true": true, "Yes": true, " ON ": true, "1": true, "T": true, "False": false, "no": false, "off": false, "0": false},
		"", "2", "perhaps")
}

func TestNumbers(t *testing.T) {
	check(t, Int, map[string]int64{"0": 0, "00": 0, "010": 10, "-010": -10, "+08": 8, "0_10": 10, "1_000": 1000, "0x10": 16, "0o10": 8, " 7\u00a0": 7},
		"", "1.0", "1,000", "1e3", "00x10", "9223372036854775808")
	check(t, Uint, map[string]uint64{"010": 10, "+1": 1, "18446744073709551615": math.MaxUint64}, "-1", "18446744073709551616")
	check(t, Float, map[string]float64{"010": 10, "010.5": 10.5, ".5": 0.5, "1e3": 1000}, "", "1,5", "inf", "NaN", "1e999")
}

func TestSize(t *testing.T) {
	check(t, Size, map[string]int64{
		"0": 0, "0B": 0, "010": 10, "100B": 100, "100MB": 100e6, "100mb": 100e6, "100M": 100 << 20, "100m": 100 << 20, "512Mi": 512 << 20, "010K": 10 << 10,
		"16 MiB": 16 << 20, "16\u00a0MiB": 16 << 20, "1.5GiB": 3 << 29, "4.35MB": 4_350_000, "1.1KiB": 1126, "2TB": 2e12, "9223372036854775807": math.MaxInt64,
	}, "", "-1", "-1MB", "MiB", "1.5", "1,5GiB", "0.1B", "100Mb", "100Mbit", "1/2MB", "99999999999GiB", "1e99B")
}

func TestRate(t *testing.T) {
	check(t, Rate, map[string]int64{"0": 0, "10MB": 10e6, "10 MB/s": 10e6, "1.5KiB": 1536, "80Mbit": 10e6, "8kbit": 1000, "1e3B": 1000},
		"", "100", "10M", "10Mb", "10mb", "0.1B", "-1MB")
}

func TestDuration(t *testing.T) {
	const day = 24 * time.Hour
	check(t, Duration, map[string]time.Duration{
		"0": 0, "250ms": 250 * time.Millisecond, "14d": 14 * day, "014d": 14 * day, "1.5d": 36 * time.Hour, "2w": 14 * day, "1d12h": 36 * time.Hour,
		"5 s": 5 * time.Second, "1h 30m": 90 * time.Minute, "-1d1h": -25 * time.Hour,
	}, "", "-", "14", "1d12", "d", "1M", "1y", "1 000s", "1,5h", "1h-1m", "-+1d", "20000w", "15000w15000w")
	check(t, Seconds, map[string]time.Duration{"90": 90 * time.Second, "010": 10 * time.Second, "1d": day}, "", "1.5", "9999999999999")
}

func TestList(t *testing.T) {
	check(t, List, map[string][]string{
		"": {}, "[ ]": {}, " ": {""}, ",": {"", ""}, "a,,b": {"a", "", "b"},
		"a": {"a"}, "a, b ,\u00a0c": {"a", "b", "c"}, "[a]": {"a"}, `[ "a", 'b' ]`: {"a", "b"}, `"a,b", c`: {"a,b", "c"}, "'a'": {"'a'"},
		"a\nb,\r\nc\n": {"a", "b", "c"},
		"[::1]":        {"[::1]"}, "[::1]:1, [::2]:2": {"[::1]:1", "[::2]:2"}, "[::1], [::2]": {"[::1]", "[::2]"}, "[[::1]:1, b:2]": {"[::1]:1", "b:2"},
	}, `"a`)
}

func TestStray(t *testing.T) {
	for text, want := range map[string][2]int{
		"\ufeffa: b # c\u00a0d\n#\u00a0\n": {}, "a: b\né:\u00a0c\n": {2, 3}, "a: b#\u2003\n": {1, 6}, "\u200ba: b": {1, 1},
		"\xff\xfea\x00": {1, 1}, "# \xe9\na: \xe9": {2, 4},
	} {
		if line, column, advice := Stray(text); [2]int{line, column} != want || (advice == "") != (line == 0) {
			t.Errorf("%q: %d:%d %s, want %v", text, line, column, advice, want)
		}
	}
}

// FuzzLiteral: no text causes a panic, and what the standard library reads keeps its meaning, octal numbers apart.
func FuzzLiteral(f *testing.F) {
	for _, seed := range []string{"010", "0x1B", "1.5GiB", "80Mbit/s", "1d 2h", "-1.5h", "T", `["a", 'b']`, "[::1]:1,\nb"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if want, err := time.ParseDuration(text); err == nil {
			check(t, Duration, map[string]time.Duration{text: want})
		}
		if want, err := strconv.ParseBool(text); err == nil {
			check(t, Bool, map[string]bool{text: want})
		}
		if want, err := strconv.ParseInt(text, 10, 64); err == nil {
			check(t, Int, map[string]int64{text: want})
		}
		for _, read := range []func(string) (int64, error){Size, Rate} {
			if n, err := read(text); err == nil && n < 0 {
				t.Errorf("%q is %d bytes", text, n)
			}
		}
		if d, err := Seconds(text); err == nil && d < 0 && !strings.Contains(text, "-") {
			t.Errorf("%q is %s", text, d)
		}
		if list, err := List(text); err == nil && len(list) == 0 && text != "" && !strings.Contains(text, "[") {
			t.Errorf("%q is an empty list", text)
		}
	})
}
