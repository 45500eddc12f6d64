package literal

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
)

var (
	errBool    = errors.New("want true or false")
	errInteger = errors.New("want a number without a fraction, such as 10")
	errNumber  = errors.New("want a number, such as 10 or 1.5")
	errRange   = errors.New("the value is out of range")
)

// Bool reads true, yes, on or 1, and false, no, off or 0, in any case. The initials t, y, f and n count too.
func Bool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "y", "on", "1":
		return true, nil
	case "false", "f", "no", "n", "off", "0":
		return false, nil
	}
	return false, errBool
}

var leadingZeros = regexp.MustCompile(`^([+-]?)(?:0_?)+([0-9][0-9_]*)$`)

// withoutOctal drops the leading zeros that strconv would take for an octal prefix.
func withoutOctal(text string) string {
	return leadingZeros.ReplaceAllString(strings.TrimSpace(text), "$1$2")
}

// Int reads an integer. It is decimal even with leading zeros, unless it starts with 0x, 0o or 0b. Underscores may
// group the digits.
func Int(text string) (int64, error) {
	n, err := strconv.ParseInt(withoutOctal(text), 0, 64)
	return n, integerError(err)
}

// Uint is [Int] for values from 0 to 2^64-1.
func Uint(text string) (uint64, error) {
	if n, err := Int(text); err == nil && n < 0 {
		return 0, errors.New("want a number from 0 up")
	}
	n, err := strconv.ParseUint(strings.TrimPrefix(withoutOctal(text), "+"), 0, 64)
	return n, integerError(err)
}

func integerError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, strconv.ErrRange):
		return errRange
	}
	return errInteger
}

// Float reads a finite number, with or without a fraction.
func Float(text string) (float64, error) {
	if n, err := Int(text); err == nil {
		return float64(n), nil
	}
	x, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil || math.IsInf(x, 0) || math.IsNaN(x) {
		return 0, errNumber
	}
	return x, nil
}
