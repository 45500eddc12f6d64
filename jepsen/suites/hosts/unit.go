package hosts

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// ErrUnit marks an invalid or unsupported unit file.
var ErrUnit = errors.New("not a service that can be run here")

// unitDirs hold unit files. The operator's directory comes first.
var unitDirs = []string{"/etc/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}

// unit holds the settings of a service that the lab applies.
type unit struct {
	name                       string
	notifies                   bool // Type=notify: the service reports readiness
	user                       string
	group                      string   // empty: the user's own
	moreGroups                 []string // SupplementaryGroups
	emptied                    string   // TemporaryFileSystem, which is read-only
	asRoot                     bool     // ExecStartPre and ExecStartPost run as root
	dirs                       []string // StateDirectory, RuntimeDirectory and LogsDirectory
	protect                    string   // ProtectSystem
	capabilities               []string // CapabilityBoundingSet; nil keeps all
	noNewPrivileges            bool
	finalCodes                 []string // RestartPreventExitStatus
	pre, start, post, halt     []string
	reload                     []string
	restart                    string
	pause, startTime, stopTime time.Duration
	alone                      bool // KillMode=process: child processes outlive the service
	kills                      bool // SIGKILL follows the stop timeout
}

// withoutEffect are the settings that the lab accepts and ignores.
var withoutEffect = []string{
	"AmbientCapabilities", "PrivateNetwork", "PrivateDevices", "PrivateTmp", "ProtectHome", "StateDirectoryMode", "LogsDirectoryMode",
	"KillSignal", "UMask", "TasksMax", "LimitNOFILE", "LimitMEMLOCK", "OOMScoreAdjust",
}

// readUnit reads a unit file and its drop-ins.
func readUnit(name string) (*unit, error) {
	for _, dir := range unitDirs {
		text, err := os.ReadFile(filepath.Join(dir, name+".service"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		all := string(text)
		more, err := filepath.Glob(filepath.Join(unitDirs[0], name+".service.d", "*.conf"))
		if err != nil {
			return nil, err
		}
		slices.Sort(more)
		for _, file := range more {
			if text, err = os.ReadFile(file); err != nil {
				return nil, err
			}
			all += "\n" + string(text)
		}
		return parseUnit(name, all)
	}
	return nil, fmt.Errorf("%s.service: %w", name, fs.ErrNotExist)
}

func parseUnit(name, text string) (*unit, error) {
	u := &unit{name: name, user: "root", restart: "no", pause: 100 * time.Millisecond, startTime: 90 * time.Second, stopTime: 90 * time.Second, kills: true}
	section := ""
	for line := range strings.SplitSeq(strings.ReplaceAll(text, "\\\n", " "), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' || line[0] == ';' {
			continue
		}
		if line[0] == '[' {
			section = strings.Trim(line, "[]")
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, fmt.Errorf("%s.service: %w: %q", name, ErrUnit, line)
		}
		if section == "Service" {
			if err := u.set(strings.TrimSpace(key), strings.TrimSpace(value)); err != nil {
				return nil, fmt.Errorf("%s.service: %w", name, err)
			}
		} else if section != "Unit" && section != "Install" {
			return nil, fmt.Errorf("%s.service: %w: section %q", name, ErrUnit, section)
		}
	}
	if len(u.start) != 1 {
		return nil, fmt.Errorf("%s.service: %w: it has %d ExecStart", name, ErrUnit, len(u.start))
	}
	return u, nil
}

func (u *unit) set(key, value string) (err error) {
	add := func(list *[]string) {
		if *list = append(*list, value); value == "" {
			*list = nil // an empty value resets the list
		}
	}
	switch key {
	case "Type":
		if u.notifies = value == "notify"; !u.notifies && value != "exec" && value != "simple" {
			err = fmt.Errorf("%w: Type=%s", ErrUnit, value)
		}
	case "User":
		u.user = value
	case "Group":
		u.group = value
	case "SupplementaryGroups":
		u.moreGroups = append(u.moreGroups, strings.Fields(value)...)
	case "TemporaryFileSystem":
		var readOnly bool
		if u.emptied, readOnly = strings.CutSuffix(value, ":ro"); !readOnly {
			err = fmt.Errorf("%w: TemporaryFileSystem=%s", ErrUnit, value)
		}
	case "PermissionsStartOnly":
		u.asRoot = value == "true"
	case "StateDirectory":
		u.dirs = append(u.dirs, filepath.Join("/var/lib", value))
	case "RuntimeDirectory":
		u.dirs = append(u.dirs, filepath.Join("/run", value))
	case "LogsDirectory":
		u.dirs = append(u.dirs, filepath.Join("/var/log", value))
	case "ProtectSystem":
		if u.protect = value; protected[value] == nil {
			err = fmt.Errorf("%w: ProtectSystem=%s", ErrUnit, value)
		}
	case "CapabilityBoundingSet":
		u.capabilities = strings.Fields(value)
	case "NoNewPrivileges":
		u.noNewPrivileges = value == "true"
	case "RestartPreventExitStatus":
		u.finalCodes = strings.Fields(value)
	case "ExecStartPre":
		add(&u.pre)
	case "ExecStart":
		add(&u.start)
	case "ExecStartPost":
		add(&u.post)
	case "ExecReload":
		add(&u.reload)
	case "ExecStop":
		add(&u.halt)
	case "Restart":
		if u.restart = value; !slices.Contains([]string{"no", "always", "on-failure", "on-abnormal"}, value) {
			err = fmt.Errorf("%w: Restart=%s", ErrUnit, value)
		}
	case "RestartSec":
		u.pause, err = seconds(value)
	case "TimeoutStartSec":
		u.startTime, err = seconds(value)
	case "TimeoutStopSec":
		u.stopTime, err = seconds(value)
	case "KillMode":
		if u.alone = value == "process"; !u.alone && value != "control-group" {
			err = fmt.Errorf("%w: KillMode=%s", ErrUnit, value)
		}
	case "SendSIGKILL":
		u.kills = value != "no"
	default:
		if !slices.Contains(withoutEffect, key) {
			err = fmt.Errorf("%w: %s is not known", ErrUnit, key)
		}
	}
	return err
}

// seconds reads "5", "5s" and "1min".
func seconds(value string) (time.Duration, error) {
	text := strings.Replace(value, "min", "m", 1)
	if strings.Trim(text, "0123456789") == "" {
		text += "s"
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("%w: a time of %q", ErrUnit, value)
	}
	return d, nil
}

// words splits a command line as systemd does. Quotes group words, and a variable expands to zero or more words.
func words(line string, variable func(string) string) ([]string, error) {
	var list []string
	var word strings.Builder
	var quote rune
	begun := false
	end := func() {
		if !begun {
			return
		}
		if name, ok := strings.CutPrefix(word.String(), "$"); ok {
			list = append(list, strings.Fields(variable(name))...)
		} else {
			list = append(list, word.String())
		}
		word.Reset()
		begun = false
	}
	for _, r := range line {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote, begun = r, true
		case quote == 0 && (r == ' ' || r == '\t'):
			end()
		default:
			begun = true
			word.WriteRune(r)
		}
	}
	if end(); quote != 0 || len(list) == 0 {
		return nil, fmt.Errorf("%w: the command %q", ErrUnit, line)
	}
	return list, nil
}
