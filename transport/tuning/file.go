package tuning

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// FileName is the option file of a host group's settings. It sorts after zero's other files, because later options win.
const FileName = "zzz-zero-group.cnf"

// Option returns the name that a setting has in option files.
func Option(name string) string {
	if name == "time_zone" {
		return "default_time_zone"
	}
	return name
}

// File returns the option file for the results of Resolve. Its options are loose, so that a later release of the server starts
// without those that it has dropped. With a ceiling, MariaDB's buffer pool can grow to so many bytes without a restart.
func File(values map[string]string, ceiling int64) []byte {
	text := []byte("# The host group's settings. Change them with `zeroctl group set`, because the agent overwrites this file.\n[mysqld]\n")
	for _, name := range slices.Sorted(maps.Keys(values)) {
		text = fmt.Appendf(text, "loose_%s = \"%s\"\n", Option(name), values[name])
	}
	if pool, set := Number(values[BufferPool]); set && roundDown(uint64(ceiling)) > pool {
		text = fmt.Appendf(text, "loose_%s_max = %d\n", BufferPool, roundDown(uint64(ceiling)))
	}
	return text
}

// ParseFile returns the values of a File, without any line that File would not have written.
func ParseFile(text []byte) map[string]string {
	values := map[string]string{}
	for line := range strings.SplitSeq(string(text), "\n") {
		given, quoted, _ := strings.Cut(line, " = ")
		name, _ := Name(given)
		value := strings.Trim(quoted, `"`)
		if plain, err := Resolve(table[name].flavor, name, value, 1<<62); err == nil && plain == value && quoted != "" {
			values[name] = value
		}
	}
	return values
}

// OptionDir returns the last !includedir of the option files that a server with these arguments reads.
func OptionDir(args []string) (dir string, _ error) {
	files := []string{"/etc/my.cnf", "/etc/mysql/my.cnf"}
	for _, arg := range args {
		if file, ok := strings.CutPrefix(arg, "--defaults-file="); ok {
			files = []string{file}
		} else if arg == "--no-defaults" {
			return "", errors.New("the server reads no option files: start it without --no-defaults")
		}
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		for line := range strings.Lines(string(text)) {
			if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "!includedir"); ok {
				dir = filepath.Clean(strings.TrimSpace(rest))
			}
		}
	}
	if dir == "" {
		return "", fmt.Errorf("%s names no directory for zero's option files: create one, and add `!includedir DIRECTORY` as the last line", strings.Join(files, " or "))
	}
	return dir, nil
}
