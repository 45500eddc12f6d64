package tuner

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/optionfiles"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/tuning"
)

// host is a running server and its files at one moment.
type host struct {
	cfg       *Config
	flavor    string
	bytes     int64 // of memory
	program   string
	variables tuning.Variables

	path   string // of the group's option file
	noPath error  // why there can be none
	file   values
	own    []string // the options of the other files and of the command line
	later  values   // those of them that override the group's file
}

func (t *Tuner) survey(ctx context.Context, now health.Status) (h *host, err error) {
	h = &host{cfg: &t.cfg, flavor: string(now.State.Flavor), later: values{}}
	if h.variables, err = t.cfg.Database.Variables(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, programTimeout)
	defer cancel()
	next, err := optionfiles.NextStart(ctx, now.PID)
	if err != nil {
		return nil, err
	}
	if h.bytes, err = tuning.Memory(now.PID); err != nil {
		return nil, err
	}
	dir, noPath := tuning.OptionDir(next.Args)
	if noPath == nil {
		h.path = filepath.Join(dir, tuning.FileName)
	}
	text, err := readOptions(h.path)
	h.program, h.noPath, h.file = next.Program, noPath, tuning.ParseFile(text)
	h.divide(next)
	return h, err
}

// divide finds the options that are not the group's.
func (h *host) divide(next optionfiles.Start) {
	passed := false
	for _, option := range optionfiles.Harmless(next.Options) {
		given, value, valued := strings.Cut(option[len("--"):], "=")
		name, _ := tuning.Name(given)
		if written, has := h.file[name]; has && written == value && given == "loose_"+tuning.Option(name) {
			passed = true
			clear(h.later)
			continue
		}
		if given == "loose_"+tuning.BufferPool+"_max" {
			continue
		}
		h.own = append(h.own, option)
		if valued && (passed || slices.Contains(next.Args, option)) {
			h.later[name] = value
		}
	}
}

// read has the server's program read some options and then the values.
func (h *host) read(ctx context.Context, options []string, v values) (optionfiles.Reading, error) {
	ctx, cancel := context.WithTimeout(ctx, programTimeout)
	defer cancel()
	options = slices.Clone(options)
	for _, name := range slices.Sorted(maps.Keys(v)) {
		options = append(options, "--"+tuning.Option(name)+"="+v[name])
	}
	return h.cfg.Program.Read(ctx, h.program, options)
}

// judge returns the next option file. A refused setting keeps the value that it has there.
func (h *host) judge(ctx context.Context, wanted values) (file, refused values, err error) {
	if len(wanted) > 0 && h.noPath != nil {
		return nil, nil, h.noPath
	}
	file, refused = values{}, values{}
	pool := h.pool(wanted)
	for name, given := range wanted {
		value, why := h.resolve(pool, name, given)
		if why == nil && name == "time_zone" && value != h.variables[name].Value { // the program's help reads no tables
			if err := h.cfg.Database.TryTimeZone(ctx, value); mysql.Answered(err) {
				why = fmt.Errorf("%w; a name needs the time zone tables", err)
			} else if err != nil {
				return nil, nil, err
			}
		}
		if why == nil {
			file[name] = value
			continue
		}
		refused[name] = why.Error()
		if h.file[name] != value {
			copyValue(file, h.file, name)
		}
	}
	if maps.Equal(file, h.file) {
		return file, refused, nil
	}
	file, err = h.askProgram(ctx, file, refused)
	return file, refused, err
}

// resolve checks a setting against the table and this host.
func (h *host) resolve(pool tuning.Pool, name, given string) (string, error) {
	value, err := pool.Resolve(h.flavor, name, given, h.bytes)
	if err != nil {
		return "", err
	}
	running, known := h.variables[name]
	if !known {
		return "", fmt.Errorf("this release of the server has no variable %s", name)
	}
	if other, has := h.later[name]; has && !tuning.Same(name, other, value) {
		return "", fmt.Errorf("the server's command line, or a file after %s, sets %s=%s: remove it there", h.path, name, other)
	}
	size, _ := tuning.Number(value)
	present, _ := tuning.Number(running.Value)
	if redo := name == "innodb_log_file_size" || name == "innodb_redo_log_capacity"; redo && size > present && value != h.file[name] {
		volume, err := durable.VolumeOf(h.cfg.Server.DataDir())
		if err == nil && size > uint64(volume.Free/2) {
			err = fmt.Errorf("%s is %s, which is more than half of the %dM that are free in the data directory", name, given, volume.Free>>20)
		}
		return value, err
	}
	return value, nil
}

// askProgram returns as much of the next file as the server's program accepts, and adds the rest to refused.
func (h *host) askProgram(ctx context.Context, next, refused values) (values, error) {
	whole, err := h.read(ctx, h.own, next)
	if err != nil || whole.Refusal == "" {
		return next, err
	}
	own, accepted := h.own, maps.Clone(h.file)
	present, err := h.read(ctx, own, accepted)
	if err != nil {
		return nil, err
	}
	if present.Refusal != "" { // that is not the order's fault, and option-files-unsafe reports it
		own, accepted = nil, values{}
	}
	for _, name := range differences(accepted, next) {
		trial := maps.Clone(accepted)
		copyValue(trial, next, name)
		if name == characterSet { // it is valid only together with its collation
			copyValue(trial, next, collation)
		}
		switch r, err := h.read(ctx, own, trial); {
		case err != nil:
			return nil, err
		case r.Refusal != "":
			refused[name] = "the server would not start: " + r.Refusal
		default:
			accepted = trial
		}
	}
	return accepted, nil
}

// differences returns the sorted names in which two sets disagree.
func differences(a, b values) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return agree(a, b, name) })
}
