package settings

import (
	"io"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// TestOneSyntaxForAllSources: a flag, a variable and a key read the same text alike.
func TestOneSyntaxForAllSources(t *testing.T) {
	for _, join := range []string{"a:1, b:2", "[a:1, b:2]"} {
		texts := map[string]string{"join": join, "dev": "yes", "bootstrap-expect": "010", "wait": "14d", "ratio": "01.5", "maximum": "1_000", "addr": "010"}
		want := &values{join: []string{"a:1", "b:2"}, dev: true, expect: 10, wait: 14 * 24 * time.Hour, ratio: 1.5, maximum: 1000, addr: "010"}
		var args []string
		env, file := map[string]string{}, ""
		for name, text := range texts {
			args, env[Flag{Name: name}.Env()], file = append(args, "--"+name+"="+text), text, file+name+": "+text+"\n"
		}
		for _, from := range []struct {
			args []string
			env  map[string]string
			file string
		}{{args: args}, {env: env}, {file: file}} {
			v := newValues()
			if set, err := load(t, v, from.args, from.env, from.file); err != nil || !reflect.DeepEqual(v, want) || set.Warnings() != nil {
				t.Errorf("%+v: %+v, %v", from, v, err)
			}
		}
	}
}

func TestExtendCommands(t *testing.T) {
	root, below := &cobra.Command{}, &cobra.Command{Use: "below", Run: func(*cobra.Command, []string) {}}
	root.AddCommand(below)
	fs := below.Flags()
	hosts, raw, ttl, id := fs.StringSlice("host", []string{"x"}, ""), fs.StringArray("raw", nil, ""), fs.Duration("ttl", 0, ""), fs.Uint32("id", 0, "")
	force := fs.Bool("force", false, "")
	fs.StringSlice("none", nil, "")
	help := strings.Replace(fs.FlagUsages(), "--force[=true|false]", "--force", 1) // pflag adds that only for its own type
	ExtendCommands(root)
	if got := fs.FlagUsages(); !reflect.DeepEqual(strings.Fields(got), strings.Fields(help)) {
		t.Errorf("the help changed from\n%s to\n%s", help, got)
	}
	root.SetOut(io.Discard)
	root.SetArgs([]string{"below", "--host", "a, b", "--force", "--host", "c", "--raw", "d, e", "--ttl", "1w", "--id", "010"})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	got, want := []any{*hosts, *raw, *ttl, *id, *force}, []any{[]string{"a", "b", "c"}, []string{"d, e"}, 168 * time.Hour, uint32(10), true}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if err := fs.Set("id", "4294967296"); err == nil {
		t.Errorf("2^32 became %d", *id)
	}
}

func TestWarnings(t *testing.T) {
	for file, want := range map[string]string{
		"rate: 100": "rate: 100 has no unit, so it means 100 bytes", "rate: 100B": "", "rate: 0": "", "rate: 1048576": "",
		"dir: /var/zero\u00a0": "dir: the value in line 1 has a no-break space",
	} {
		set, err := New("test", []Flag{{Name: "rate", Value: new(Size), Usage: "x"}, {Name: "dir", Value: new(string), Usage: "x"}}, pflag.NewFlagSet("", 0))
		if err != nil {
			t.Fatal(err)
		}
		set.root = t.TempDir()
		if err := os.WriteFile(set.DefaultPath(), []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		err = set.Load(func(string) (string, bool) { return "", false })
		if got := strings.Join(set.Warnings(), "\n"); err != nil || !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("%q: warnings %q, %v; want %q", file, got, err, want)
		}
	}
}

func TestNoBreakSpaceIsNamed(t *testing.T) {
	if _, err := load(t, newValues(), nil, nil, "dev: true\nwait:\u00a01s\n"); err == nil || !strings.Contains(err.Error(), "line 2:6: a no-break space") {
		t.Errorf("got %v", err)
	}
}
