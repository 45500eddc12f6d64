package literal

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

var (
	errDuration = errors.New("want a duration with a unit, such as 250ms, 30s, 12h or 14d")
	errNoUnit   = errors.New("missing unit; want a duration such as 30s, 12h or 14d")
	errSeconds  = errors.New("want whole seconds, or a duration such as 250ms, 1m30s or 14d")
)

// term is one number with its unit, at the start of a text.
var term = regexp.MustCompile(`^([0-9.]+)[\s\p{Zs}]*([a-zµμ]+)[\s\p{Zs}]*`)

// hoursIn has the units that package time lacks.
var hoursIn = map[string]time.Duration{"d": 24, "w": 7 * 24}

// unitWords are the units as zero's sentences spell them, in the singular.
var unitWords = map[string]string{"second": "s", "min": "m", "minute": "m", "hour": "h", "day": "d", "week": "w"}

// Duration reads numbers with the units ns, us, ms, s, m, h, d (24 hours) and w (7 days), or with words such as days.
// Only 0 needs no unit: a retention of 14 must not become 14 seconds.
func Duration(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	if _, err := Float(text); err == nil {
		return 0, errNoUnit
	}
	text, negative := strings.CutPrefix(text, "-")
	if !negative {
		text = strings.TrimPrefix(text, "+")
	}
	var sum time.Duration
	for first := true; first || text != ""; first = false {
		m := term.FindStringSubmatch(text)
		if m == nil {
			return 0, errDuration
		}
		unit, factor := cmp.Or(unitWords[strings.TrimSuffix(m[2], "s")], m[2]), time.Duration(1)
		if hours, ok := hoursIn[unit]; ok {
			unit, factor = "h", hours
		}
		d, err := time.ParseDuration(m[1] + unit)
		if err != nil {
			return 0, errDuration
		}
		if d > (math.MaxInt64-sum)/factor {
			return 0, errRange
		}
		sum, text = sum+d*factor, text[len(m[0]):]
	}
	if negative {
		sum = -sum
	}
	return sum, nil
}

// Seconds is [Duration] for the places where a bare integer means seconds.
func Seconds(text string) (time.Duration, error) {
	if n, err := Int(text); err == nil {
		if limit := int64(math.MaxInt64 / time.Second); n > limit || n < -limit {
			return 0, errRange
		}
		return time.Duration(n) * time.Second, nil
	}
	d, err := Duration(text)
	if errors.Is(err, errDuration) || errors.Is(err, errNoUnit) {
		err = errSeconds
	}
	return d, err
}

// mostMonths is the largest number that people give in months.
const mostMonths = 24

// Months is for a duration that is usually days long. It says how a text such as 6m was read, and returns "" for any other.
func Months(text string) (advice string) {
	number, minutes := strings.CutSuffix(strings.TrimSpace(text), "m")
	n, err := Int(number)
	if !minutes || err != nil || n < 1 || n > mostMonths {
		return ""
	}
	return fmt.Sprintf("%dm means minutes, not months; write %dd for months, or %[1]dm0s if you mean minutes", n, 30*n)
}
