package ctl

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/ctl/internal/backups"
)

// flagEntry is a flag's line in the reference.
func flagEntry(flag, value, usage string) string {
	if strings.Contains(value, " ") {
		value = strconv.Quote(value)
	}
	if value != "" {
		flag += "=" + value
	}
	return fmt.Sprintf("- `%s`: %s\n", flag, markCode(usage))
}

// settingList turns a program's "settings reference" into entries. It drops the variables, which follow from the flags.
func settingList(t *testing.T, table string) (list []string) {
	t.Helper()
	for _, row := range slices.Collect(strings.Lines(table))[2:] {
		cells := strings.SplitN(strings.Trim(row, "| \n"), " | ", 4)
		if len(cells) != 4 {
			t.Fatalf("the row %q does not have four cells", row)
		}
		list = append(list, flagEntry(strings.Trim(cells[0], "`"), strings.Trim(cells[2], "`[]–"), cells[3]))
	}
	return list
}

func outputOf(t *testing.T, line ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return string(out)
}

var (
	helpCommand = regexp.MustCompile(`(?m)^  (\S+) +(.*)`)
	helpFlag    = regexp.MustCompile(`(?m)^  (?:-\w,|   ) (--[a-z0-9-]+)`)
)

// helpPart returns the lines below a heading of --help.
func helpPart(help, heading string) string {
	_, part, _ := strings.Cut(help, "\n"+heading+":\n")
	part, _, _ = strings.Cut(part, "\n\n")
	return part
}

// subcommandList returns an entry for each command below a daemon's command line, with the names of its own flags.
func subcommandList(t *testing.T, line ...string) (list []string) {
	t.Helper()
	for _, m := range helpCommand.FindAllStringSubmatch(helpPart(outputOf(t, append(line, "--help")...), "Available Commands"), -1) {
		if slices.Contains(cobraOwn, m[1]) {
			continue
		}
		command := slices.Concat(line, m[1:2])
		if below := subcommandList(t, command...); below != nil {
			list = append(list, below...)
			continue
		}
		usage := strings.Join(command[1:], " ")
		for _, flag := range helpFlag.FindAllStringSubmatch(helpPart(outputOf(t, append(command, "--help")...), "Flags"), -1) {
			if flag[1] != "--help" {
				usage += " [" + flag[1] + "]"
			}
		}
		list = append(list, fmt.Sprintf("- **`%s`**: %s.\n", usage, markCode(m[2])))
	}
	return list
}

// TestManualFlags runs the daemons, because a test cannot import the table of a main package.
func TestManualFlags(t *testing.T) {
	daemons, bin := []string{"zerokeeper", "zeroproxy", "zeroagent"}, os.Getenv("ZERO_BIN")
	if bin == "" {
		bin = t.TempDir()
		outputOf(t, "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", bin, "../zerokeeper", "../zeroproxy", "../zeroagent")
	}
	var entries []string
	owners := map[string][]string{}
	for _, name := range daemons {
		fileText(t, "../"+name+"/options.go") // makes go test drop its cached result when the table changes
		program := filepath.Join(bin, name)
		table := strings.ReplaceAll(outputOf(t, program, "settings", "reference"), "/etc/zero/"+name+".", "/etc/zero/PROGRAM.")
		for _, entry := range append(settingList(t, table), subcommandList(t, program)...) {
			if owners[entry] == nil {
				entries = append(entries, entry)
			}
			owners[entry] = append(owners[entry], name)
		}
	}
	storage := map[string]bool{} // zeroctl's page explains these
	for _, entry := range flagList(backups.WithOptionalStorage(newProgram(Streams{}, Dependencies{}).app, &cobra.Command{}, nil)) {
		storage["--backup"+flagWord.FindString(entry)[1:]] = true
	}
	parts := map[string]string{}
	for _, entry := range entries {
		part, flag := strings.Join(owners[entry], "+"), flagWord.FindString(entry)
		if short, ok := strings.CutSuffix(entry, "; the same on each keeper\n"); ok {
			part, entry = "zerokeeper-alike", short+"\n"
		} else if storage[flag] {
			part, entry = "zeroagent-storage", "`"+flag+"`\n"
		}
		parts[part] += entry
	}
	holdPage(t, "reference/flags.md", maps.Clone(parts))

	for _, name := range daemons {
		var listed []string
		for part, text := range parts {
			if strings.Contains(part, name) {
				listed = append(listed, flagWord.FindAllString(text, -1)...)
			}
		}
		flags := helpFlag.FindAllStringSubmatch(outputOf(t, filepath.Join(bin, name), "--help"), -1)
		if len(flags) == 0 {
			t.Errorf("found no flag in the help of %s", name)
		}
		for _, flag := range flags {
			if !slices.Contains(append(listed, "--help", "--version"), flag[1]) {
				t.Errorf("the reference lacks %s %s", name, flag[1])
			}
		}
	}
}
