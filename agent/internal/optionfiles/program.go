package optionfiles

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/tuning"
)

// mostReadings bounds the memory of a Program.
const mostReadings = 16

var (
	helpLine = regexp.MustCompile(`(?m)^  (?:-., )?--([\w-]+)`)
	// complaint matches what ends a start. Other errors may follow from the empty data directory, or from the options that are left out.
	complaint = regexp.MustCompile(`(Error while setting value|unknown variable|Character set '|COLLATION '|Unknown collation|Unknown locale).*`)
	// dashedName is the option in a complaint, which operators write with underscores.
	dashedName = regexp.MustCompile(`to '[\w-]+'$`)
	// ofServer matches the names that no plugin has, and whose values neither load code nor choose a user.
	ofServer = regexp.MustCompile(`^(innodb|aria|myisam|max|binlog|slave|replica|expire|sync|table|thread|net|key|query_cache|optimizer|open_files|` +
		`gtid|enforce_gtid|relay_log|log_slow|log_output|server_id|port|lower_case|character_set|performance_schema|event_scheduler)(_|$)`)
)

// Reading is what a server's program makes of some options.
type Reading struct {
	Refusal string            // why it would not start
	Values  map[string]string // of the settings that a host group may have
	names   []string          // of all options that it knows without plugins
}

// Program asks the server's program, and remembers the answers until an upgrade replaces it. The zero value works.
type Program struct {
	mu       sync.Mutex
	readings map[string]Reading
}

// Read has the program at path read the options, and no file. It starts no server.
func (p *Program) Read(ctx context.Context, path string, options []string) (Reading, error) {
	return p.ask(ctx, path, slices.Concat(options, []string{"--help", "--verbose"}))
}

// refusal says why the program would not start with a server's options. MySQL's help passes over unknown ones.
func (p *Program) refusal(ctx context.Context, path string, flavor mysql.Flavor, options []string) (string, error) {
	options = Harmless(options)
	r, err := p.Read(ctx, path, options)
	if err == nil && r.Refusal == "" && flavor == mysql.MySQL {
		r, err = p.ask(ctx, path, append(options, "--validate-config"))
	}
	return r.Refusal, err
}

// ask gives the program an empty data directory, because MariaDB opens tables for its help.
func (p *Program) ask(ctx context.Context, path string, args []string) (r Reading, _ error) {
	info, err := os.Stat(path)
	if err != nil {
		return r, err
	}
	key := fmt.Sprint(path, info.ModTime().UnixNano(), args)
	p.mu.Lock()
	defer p.mu.Unlock()
	if known, ok := p.readings[key]; ok {
		return known, nil
	}
	dir, err := os.MkdirTemp("", "zero-options-")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	log := &child.Log{Watch: func(line string) {
		if r.Refusal == "" && !strings.Contains(line, "[Warning]") { // an error of InnoDB's options leaves the exit status at 0
			said := strings.TrimSuffix(complaint.FindString(line), ".")
			r.Refusal = fmt.Sprintf("%.300s", dashedName.ReplaceAllStringFunc(said, strings.NewReplacer("-", "_").Replace))
		}
	}}
	// MySQL's --validate-config fails if the built-in secure_file_priv is missing, as on a host whose my.cnf names another directory.
	help, err := runWith(ctx, log, path, append([]string{"--no-defaults", "--datadir=" + dir, "--secure-file-priv="}, args...))
	if err != nil && r.Refusal == "" {
		return r, err
	}
	r.names, r.Values = parseHelp(help)
	if p.readings == nil || len(p.readings) == mostReadings {
		p.readings = map[string]Reading{}
	}
	p.readings[key] = r
	return r, nil
}

func parseHelp(help string) (names []string, values map[string]string) {
	for _, line := range helpLine.FindAllStringSubmatch(help, -1) {
		names = append(names, strings.Clone(strings.ReplaceAll(line[1], "-", "_")))
	}
	values = map[string]string{}
	for line := range strings.Lines(help) {
		given, value, _ := strings.Cut(line, " ")
		if name, listed := tuning.Name(given); listed {
			values[strings.Clone(name)] = strings.Clone(strings.TrimSuffix(strings.TrimSpace(value), "(No default value)"))
		}
	}
	if values["time_zone"] == "" {
		values["time_zone"] = "SYSTEM"
	}
	return names, values
}

// Harmless returns the options that the program may read beside the running server: none names a path or loads a plugin. It
// leaves out a value with a space, which --print-defaults does not delimit.
func Harmless(options []string) (kept []string) {
	for i, option := range options {
		given, value, valued := strings.Cut(option, "=")
		given, dashed := strings.CutPrefix(given, "--")
		name, listed := tuning.Name(given)
		_, switched := tuning.Name(modifier.ReplaceAllString(name, ""))
		whole := !strings.ContainsAny(value, " \t\n") && (i+1 == len(options) || options[i+1] == "" || strings.HasPrefix(options[i+1], "-"))
		pathless := !strings.ContainsAny(value, "/~") && !strings.Contains(value, "..")
		if dashed && whole && (listed || switched || valued && pathless && ofServer.MatchString(name)) {
			kept = append(kept, option)
		}
	}
	return kept
}
