package command

import (
	"errors"
	"math"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/transport/literal"
)

// TimeSetter returns the parser of a flag that takes an age, such as 6h, or a time.
func TimeSetter(a *app.App, into *time.Time) func(string) error {
	return func(text string) error {
		// A bare number is refused, because it could be an age or a Unix time.
		if seconds, err := ParseSeconds(text); err == nil && strings.ContainsAny(text, "smhdw") {
			*into = a.Now().Add(-time.Duration(seconds) * time.Second)
			return nil
		}
		for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", time.DateOnly} {
			if t, err := time.Parse(layout, text); err == nil {
				*into = t
				return nil
			}
		}
		return errors.New("want an age such as 6h, or a time such as '2026-03-01 14:00'")
	}
}

// ParseSeconds reads an interval as Go or Zabbix writes it: 1h30m, 90, 2d or 1w.
func ParseSeconds(text string) (int, error) {
	d, err := literal.Seconds(text)
	if err != nil || d < time.Second || d > math.MaxInt32*time.Second || d%time.Second != 0 {
		return 0, errors.New("want whole seconds above 0, such as 30s, 5m or 1d")
	}
	return int(d / time.Second), nil
}
