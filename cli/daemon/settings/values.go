package settings

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/transport/literal"
)

// ExtendCommands calls [Extend] for the flags of a command, and of all commands below it.
func ExtendCommands(cmd *cobra.Command) {
	Extend(cmd.Flags())
	for _, below := range cmd.Commands() {
		ExtendCommands(below)
	}
}

// Extend makes the booleans, numbers, durations and lists of fs read their values with package literal. Call it after
// the flags are defined. The rows of a table need no such call.
func Extend(fs *pflag.FlagSet) {
	fs.VisitAll(func(f *pflag.Flag) {
		if !extend(f) {
			return
		}
		// Help hides these defaults only for pflag's own types.
		switch f.DefValue {
		case "0s":
			f.DefValue = "0"
		case "[]":
			f.DefValue = ""
		}
	})
}

// extend wraps a value of one of pflag's own types, and reports whether it did.
func extend(f *pflag.Flag) bool {
	switch f.Value.(type) {
	case translatedValue, *list, named, namedList:
		return false
	}
	switch f.Value.Type() {
	case "bool":
		f.Value = respell(f.Value, literal.Bool, strconv.FormatBool)
	case "int", "int32", "int64":
		f.Value = respell(f.Value, literal.Int, func(n int64) string { return strconv.FormatInt(n, 10) })
	case "uint", "uint16", "uint32", "uint64":
		f.Value = respell(f.Value, literal.Uint, func(n uint64) string { return strconv.FormatUint(n, 10) })
	case "float64":
		f.Value = respell(f.Value, literal.Float, func(x float64) string { return strconv.FormatFloat(x, 'g', -1, 64) })
	case "duration":
		f.Value = respell(f.Value, literal.Duration, time.Duration.String)
	case "stringSlice":
		f.Value = &list{Value: f.Value, SliceValue: f.Value.(pflag.SliceValue)}
	default:
		return false
	}
	return true
}

// translatedValue translates a text into the spelling that pflag's value reads.
type translatedValue struct {
	pflag.Value
	translate func(string) (string, error)
}

func respell[T any](inner pflag.Value, read func(string) (T, error), format func(T) string) translatedValue {
	return translatedValue{inner, func(text string) (string, error) {
		v, err := read(text)
		return format(v), err
	}}
}

func (r translatedValue) Set(text string) error {
	text, err := r.translate(text)
	if err != nil {
		return err
	}
	return r.Value.Set(text)
}

// list is a list flag. Its first use replaces the default, and each further use adds entries.
type list struct {
	pflag.Value
	pflag.SliceValue
	used bool
}

func (l *list) Set(text string) error {
	entries, err := literal.List(text)
	if err != nil {
		return err
	}
	if l.used {
		entries = append(l.GetSlice(), entries...)
	}
	l.used = true
	return l.Replace(entries)
}

// Replace drops the spaces around each entry.
func (l *list) Replace(entries []string) error {
	trimmed := make([]string, len(entries))
	for i, entry := range entries {
		trimmed[i] = strings.TrimSpace(entry)
	}
	return l.SliceValue.Replace(trimmed)
}

// fewBytes is the size below which a number without a unit is probably meant as KiB or MiB.
const fewBytes = 64 << 10

// checkedSize is a size that warns of a forgotten unit.
type checkedSize struct {
	*Size
	warn func(advice string)
}

func (c checkedSize) Set(text string) error {
	if n, err := literal.Int(text); err == nil && n > 0 && n < fewBytes {
		c.warn(fmt.Sprintf("%d has no unit, so it means %[1]d bytes; write %[1]dMiB, or %[1]dB if you mean bytes", n))
	}
	return c.Size.Set(text)
}

// warnOfMonths is for a duration whose m may be meant as months.
func warnOfMonths(duration pflag.Value, warn func(advice string)) pflag.Value {
	return translatedValue{duration, func(text string) (string, error) {
		if advice := literal.Months(text); advice != "" {
			warn(advice)
		}
		return text, nil
	}}
}
