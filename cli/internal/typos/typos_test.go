package typos

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestRepeated(t *testing.T) {
	for line, want := range map[string][]string{
		"run --to a --to=b -tc":            {OnlyLast("to")},
		"--yes --yes=false":                {OnlyLast("yes")},
		"--to a --to a --yes --yes":        nil,
		"--list a --list b":                nil,
		"--to a -- --to b":                 nil,
		"--to a --list --to --list --to=b": nil,
	} {
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.StringP("to", "t", "", "")
		flags.Bool("yes", false, "")
		list := flags.StringArray("list", nil, "")
		if got := Repeated(flags, strings.Fields(line)); !slices.Equal(got, want) || len(*list) > 0 {
			t.Errorf("%s: warnings %q, and the list became %q", line, got, *list)
		}
	}
}

func TestReadSecret(t *testing.T) {
	for content, want := range map[string]int{
		"pw\n\n": 0, "p w": 0, "pw ": 1, "pw\t\r\n\r\n": 1, "#pw \n": 1, "ann pw \nbob pw\n": 1, "# note \n \nann pw\n": 0,
	} {
		path, warned := filepath.Join(t.TempDir(), "secret"), 0
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		WarnOfSpaces(func(string) { warned++ })
		for range 2 {
			if got, err := ReadSecret(path); err != nil || string(got) != content || warned != want {
				t.Errorf("%q: got %q and %d warnings: %v", content, got, warned, err)
			}
		}
	}
}
