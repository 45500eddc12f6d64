package settings

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/transport/literal"
)

// EnvPrefix starts the name of every environment variable of zero.
const EnvPrefix = "ZERO_"

// ConfigFlag names the settings file. Every table has it without listing it.
const ConfigFlag = "config"

// ErrTable reports an invalid table, which is a programming error.
var ErrTable = errors.New("table of flags")

// Flag is a row of the table.
type Flag struct {
	Name  string // lower case, words joined by "-"
	Short string // one letter, or empty
	// Value points at a string, []string, bool, int, int64, uint64, float64 or time.Duration, or is a pflag.Value. Its
	// initial value is the default.
	Value  any
	Arg    string // what help calls the value, e.g. "host:port"; empty for its type
	Usage  string // one line: what it does, with unit
	Secret bool   // its value is never printed
	Long   bool   // a duration that is usually days long, although its default is not; 6m then gets a warning
	// Former is the default for a data directory that began before the default changed, as a flag spells it. See [Set.KeepFormer].
	Former string
}

// Env is the name of the row's environment variable.
func (f Flag) Env() string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
}

// Set is a program's table with the values in use. It is not safe for
// concurrent use; Load runs once, at the start.
type Set struct {
	program  string
	flags    []Flag
	path     string // of --config
	root     string // /etc/zero, except in tests
	fs       *pflag.FlagSet
	sources  map[string]Source
	warnings []string
	invalid  []byte // a file that could not be parsed
}

// Source says where a value comes from.
type Source string

// The sources, the strongest first.
const (
	FromFlag    Source = "flag"
	FromEnv     Source = "environment"
	FromFile    Source = "file"
	FromDefault Source = "default"
)

var namePattern = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

// New checks the table and registers it with fs. The program's name is the
// name of its file: /etc/zero/NAME.yaml.
func New(program string, flags []Flag, fs *pflag.FlagSet) (*Set, error) {
	s := &Set{program: program, fs: fs, root: "/etc/zero", sources: map[string]Source{}}
	all := append([]Flag{{
		Name: ConfigFlag, Value: &s.path, Arg: "file",
		Usage: "settings file, YAML; its keys are the flags' names (default " + s.DefaultPath() + ", if it exists)",
	}}, flags...)
	for _, f := range all {
		switch {
		case !namePattern.MatchString(f.Name):
			return nil, fmt.Errorf("%w: name %q", ErrTable, f.Name)
		case fs.Lookup(f.Name) != nil:
			return nil, fmt.Errorf("%w: --%s is there twice", ErrTable, f.Name)
		case f.Usage == "" || strings.Contains(f.Usage, "\n"):
			return nil, fmt.Errorf("%w: --%s needs a usage of one line", ErrTable, f.Name)
		}
		if err := s.register(f); err != nil {
			return nil, err
		}
	}
	s.flags = all
	return s, nil
}

// DefaultPath is the file that is read when --config is not given.
func (s *Set) DefaultPath() string {
	return filepath.Join(s.root, s.program+".yaml")
}

// register adds a row to the flag set, under the name that help shows for its value.
func (s *Set) register(f Flag) error {
	fs := s.fs
	switch p := f.Value.(type) {
	case *string:
		fs.StringVarP(p, f.Name, f.Short, *p, f.Usage)
	case *[]string:
		fs.StringSliceVarP(p, f.Name, f.Short, *p, f.Usage)
	case *bool:
		fs.BoolVarP(p, f.Name, f.Short, *p, f.Usage)
	case *int:
		fs.IntVarP(p, f.Name, f.Short, *p, f.Usage)
	case *int64:
		fs.Int64VarP(p, f.Name, f.Short, *p, f.Usage)
	case *uint64:
		fs.Uint64VarP(p, f.Name, f.Short, *p, f.Usage)
	case *float64:
		fs.Float64VarP(p, f.Name, f.Short, *p, f.Usage)
	case *time.Duration:
		fs.DurationVarP(p, f.Name, f.Short, *p, f.Usage)
	case *Size:
		fs.VarP(checkedSize{p, func(advice string) { s.warn(f.Name, advice) }}, f.Name, f.Short, f.Usage)
	case pflag.Value:
		fs.VarP(p, f.Name, f.Short, f.Usage)
	default:
		return fmt.Errorf("%w: --%s has a value of type %T", ErrTable, f.Name, f.Value)
	}
	added := fs.Lookup(f.Name)
	extend(added)
	if d, timed := f.Value.(*time.Duration); timed && (f.Long || *d >= 24*time.Hour) {
		added.Value = warnOfMonths(added.Value, func(advice string) { s.warn(f.Name, advice) })
	}
	if f.Secret {
		added.DefValue = ""
	}
	if f.Arg == "" {
		return nil
	}
	if list, ok := added.Value.(pflag.SliceValue); ok {
		added.Value = namedList{named{added.Value, f.Arg}, list}
	} else {
		added.Value = named{added.Value, f.Arg}
	}
	return nil
}

// named is a value with another name in help.
type named struct {
	pflag.Value
	arg string
}

func (n named) Type() string { return n.arg }

// namedList is the same for a list.
type namedList struct {
	named
	pflag.SliceValue
}

// Load fills unset flags from the environment, then from the file. Call it after parsing the flags. getenv is
// os.LookupEnv, except in tests. The error lists every mistake with its location.
func (s *Set) Load(getenv func(string) (string, bool)) error {
	var wrong []error
	for _, f := range s.flags {
		flag := s.fs.Lookup(f.Name)
		if flag.Changed {
			s.sources[f.Name] = FromFlag
			continue
		}
		text, ok := getenv(f.Env())
		if !ok || text == "" {
			continue
		}
		if err := flag.Value.Set(text); err != nil {
			wrong = append(wrong, valueError(f, f.Env(), text, err))
			continue
		}
		s.sources[f.Name] = FromEnv
	}
	if err := s.loadFile(); err != nil {
		wrong = append(wrong, err)
	}
	for name := range s.sources {
		wrong = append(wrong, s.fs.SetAnnotation(name, givenMark, nil))
	}
	return errors.Join(wrong...)
}

const givenMark = "zero/given"

// Given reports whether the command line, a variable or the file has set a row's flag, after Load. It is for subcommands, which have no Set.
func Given(flag *pflag.Flag) bool {
	_, given := flag.Annotations[givenMark]
	return given
}

// loadFile reads the --config file, or the default file if it exists.
func (s *Set) loadFile() error {
	path := s.path
	if path == "" {
		path = s.DefaultPath()
		if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
			return nil
		}
	}
	data, err := readBounded(path)
	if err != nil {
		return fmt.Errorf("read settings: %w", err)
	}
	if err := s.applyFile(data); err != nil {
		if line, column, advice := literal.Stray(string(data)); line > 0 {
			err = errors.Join(err, fmt.Errorf("  line %d:%d: %s", line, column, advice))
		}
		return fmt.Errorf("settings file %s:\n%w", path, err)
	}
	return nil
}

func (s *Set) applyFile(data []byte) error {
	entries, err := parseFile(data, s.flags)
	if err != nil {
		s.invalid = data
		return err
	}
	var wrong []error
	for _, e := range entries {
		wrong = append(wrong, s.apply(e))
	}
	return errors.Join(wrong...)
}

// ApplyReadable applies those lines that are a whole setting by themselves, after Load has refused the file.
func (s *Set) ApplyReadable() {
	for line := range bytes.Lines(s.invalid) {
		if entries, err := parseFile(line, s.flags); err == nil && len(entries) == 1 {
			_ = s.apply(entries[0]) // the file is reported as invalid anyway
		}
	}
}

// apply sets a flag from the file, unless the command line or the environment has set it.
func (s *Set) apply(e entry) error {
	value := s.fs.Lookup(e.flag.Name).Value
	list, isList := value.(pflag.SliceValue)
	if e.list && !isList {
		return fmt.Errorf("  line %d: %s takes one value, not a list", e.line, e.flag.Name)
	}
	if _, stronger := s.sources[e.flag.Name]; stronger {
		return nil
	}
	if e.list {
		if err := list.Replace(e.values); err != nil {
			return fmt.Errorf("  line %d: %s: %w", e.line, e.flag.Name, err)
		}
	} else if err := value.Set(e.values[0]); err != nil {
		return fmt.Errorf("  line %d: %w", e.line, valueError(e.flag, e.flag.Name, e.values[0], err))
	}
	if text, ok := e.flag.Value.(*string); ok {
		if _, _, advice := literal.Stray(*text); advice != "" {
			s.warn(e.flag.Name, fmt.Sprintf("the value in line %d has %s", e.line, advice))
		}
	}
	s.sources[e.flag.Name] = FromFile
	return nil
}

// valueError says what a value should have been. A secret is not repeated.
func valueError(f Flag, where, text string, err error) error {
	if f.Secret {
		return fmt.Errorf("%s: %w", where, err)
	}
	return fmt.Errorf("%s: %q cannot be used: %w", where, text, err)
}

// Warnings lists the accepted values that are probably not what their author meant, after Load.
func (s *Set) Warnings() []string { return s.warnings }

func (s *Set) warn(name, advice string) { s.warnings = append(s.warnings, name+": "+advice) }
