package optionfiles

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/literal"
)

var (
	helpLine   = regexp.MustCompile(`(?m)^  (?:-., )?--([\w-]+)`)
	optionName = regexp.MustCompile(`^--([\w-]{10,})(?:=|$)`) // shorter names resemble each other by chance
	modifier   = regexp.MustCompile(`^(skip|disable|enable|maximum|autoset)_`)
)

// builtIn remembers the options that a server's program knows without plugins.
type builtIn struct {
	mu    sync.Mutex
	pid   int
	names []string
}

// of asks the program once for each server process. It gets an empty data directory, because MariaDB opens tables for its help.
func (b *builtIn) of(ctx context.Context, pid int, path string) ([]string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.pid == pid {
		return b.names, nil
	}
	dir, err := os.MkdirTemp("", "zero-options-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	help, err := run(ctx, path, "--no-defaults", "--datadir="+dir, "--help", "--verbose")
	if err != nil {
		return nil, err
	}
	b.pid, b.names = pid, nil
	for _, line := range helpLine.FindAllStringSubmatch(help, -1) {
		b.names = append(b.names, strings.ReplaceAll(line[1], "-", "_"))
	}
	return b.names, nil
}

// misspelt reports the unknown options that differ from a known one by a letter or two. Any other may belong to a plugin.
func misspelt(options, known []string, flavor mysql.Flavor) (wrong []string) {
	accepted := func(name string) bool {
		return slices.ContainsFunc(known, func(k string) bool { return k == name || flavor == mysql.MariaDB && strings.HasPrefix(k, name) })
	}
	for _, option := range options {
		found := optionName.FindStringSubmatch(option)
		if found == nil {
			continue
		}
		name := strings.ToLower(strings.ReplaceAll(found[1], "-", "_"))
		if accepted(name) || accepted(modifier.ReplaceAllString(name, "")) {
			continue
		}
		if meant := literal.Closest(name, known); meant != "" {
			wrong = append(wrong, fmt.Sprintf("fail on the unknown option %s (write %s)", name, meant))
		}
	}
	return wrong
}
