package literal

import (
	"errors"
	"math/big"
	"regexp"
	"strings"
	"unicode"
)

var (
	errSize = errors.New("want a size such as 64MiB, 100MB or 0")
	errRate = errors.New("want 0, or a number with B, kB, MB, GB, KiB, MiB, GiB, kbit, Mbit or Gbit")
	errBits = errors.New("a unit such as Mb can mean bits or bytes; write MB or MiB for bytes")
)

// sizeUnits are in bytes, by their name in lower case. A single letter is a power of 1024, as in my.cnf.
var sizeUnits = map[string]int64{
	"b":  1,
	"kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
	"k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40,
}

// bitUnits are in bytes too.
var bitUnits = map[string]int64{"kbit": 1e3 / 8, "mbit": 1e6 / 8, "gbit": 1e9 / 8}

// amount bounds the digits and the exponent, so that exact arithmetic stays cheap.
var amount = regexp.MustCompile(`^\+?([0-9][0-9_]{0,40}(\.[0-9]{0,40})?|\.[0-9]{1,40})([eE][+-]?[0-9]{1,2})?$`)

// Size reads a number of bytes. A number without a unit is bytes. A fraction of a byte is dropped.
func Size(text string) (int64, error) {
	if n, err := Int(text); err == nil && n >= 0 {
		return n, nil
	}
	number, unit := cutUnit(text)
	factor, ok := sizeUnits[strings.ToLower(unit)]
	switch {
	case !ok:
		return 0, errSize
	case len(unit) == 2 && unicode.IsUpper(rune(unit[0])) && unit[1] == 'b':
		return 0, errBits
	}
	return multiply(number, factor, errSize)
}

// Rate reads a network's speed, and returns bytes a second. The unit must say whether it counts bits or bytes, and
// may end in /s. Only 0 needs no unit.
func Rate(text string) (int64, error) {
	number, unit := cutUnit(strings.TrimSuffix(strings.TrimSpace(text), "/s"))
	if number == "0" && unit == "" {
		return 0, nil
	}
	factor, ok := bitUnits[strings.ToLower(unit)]
	if strings.HasSuffix(unit, "B") {
		factor, ok = sizeUnits[strings.ToLower(unit)]
	}
	if !ok {
		return 0, errRate
	}
	return multiply(number, factor, errRate)
}

func cutUnit(text string) (number, unit string) {
	text = strings.TrimSpace(text)
	number = strings.TrimRightFunc(text, unicode.IsLetter)
	return strings.TrimSpace(number), text[len(number):]
}

// multiply is exact, because a float64 makes 4.35MB one byte too small. Less than one byte is an error, because 0
// often means "off".
func multiply(number string, factor int64, malformed error) (int64, error) {
	if !amount.MatchString(number) {
		return 0, malformed
	}
	x, ok := new(big.Rat).SetString(strings.ReplaceAll(number, "_", ""))
	if !ok {
		return 0, malformed
	}
	x.Mul(x, big.NewRat(factor, 1))
	whole := new(big.Int).Quo(x.Num(), x.Denom())
	if !whole.IsInt64() || whole.Sign() != x.Sign() {
		return 0, errRange
	}
	return whole.Int64(), nil
}
