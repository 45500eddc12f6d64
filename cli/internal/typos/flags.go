package typos

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Repeated returns a warning for each flag that takes one value, and to which args give several. The last value counts,
// because scripts override their defaults that way. The warnings quote no value, which may be a secret.
func Repeated(flags *pflag.FlagSet, args []string) (warnings []string) {
	again := pflag.NewFlagSet("", pflag.ContinueOnError)
	again.SetOutput(io.Discard)
	again.AddFlagSet(flags)
	last := map[string]string{}
	// The caller has parsed args with these flags, and has reported any error.
	_ = again.ParseAll(args, func(f *pflag.Flag, value string) error {
		if _, list := f.Value.(pflag.SliceValue); list || strings.HasPrefix(f.Value.Type(), "stringTo") {
			return nil
		}
		if before, given := last[f.Name]; given && before != value && !slices.Contains(warnings, OnlyLast(f.Name)) {
			warnings = append(warnings, OnlyLast(f.Name))
		}
		last[f.Name] = value
		return nil
	})
	return warnings
}

// OnlyLast is the warning about one repeated flag.
func OnlyLast(flag string) string {
	return "--" + flag + " is given more than once, and only its last value counts"
}
