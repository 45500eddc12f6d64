package command

import (
	"errors"
	"math"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/transport/literal"
)

// TimeSetter returns the parser of a flag that takes an age, such as 6h, or a time, which is UTC unless it has a zone.
func TimeSetter(a *app.App, into *time.Time) func(string) error {
	return func(text string) error {
		if t, isAge := Ago(a, text); isAge {
			*into = t
			return nil
		}
		t, _, err := literal.Time(text)
		if err != nil {
			return errors.New("want an age such as 6h, or a time such as '2026-03-01 14:00'")
		}
		*into = t
		return nil
	}
}

// Ago reads an age, such as 6h or 2d ago. A bare number is none, because it could be a Unix time.
func Ago(a *app.App, text string) (t time.Time, isAge bool) {
	age, err := literal.Duration(strings.TrimSuffix(text, " ago"))
	if err != nil || age <= 0 {
		return t, false
	}
	return a.Now().Add(-age), true
}

// ParseSeconds reads an interval as Go or Zabbix writes it: 1h30m, 90, 2d or 1w.
func ParseSeconds(text string) (int, error) {
	d, err := literal.Seconds(text)
	if err != nil || d < time.Second || d > math.MaxInt32*time.Second || d%time.Second != 0 {
		return 0, errors.New("want whole seconds above 0, such as 30s, 5m or 1d")
	}
	return int(d / time.Second), nil
}
