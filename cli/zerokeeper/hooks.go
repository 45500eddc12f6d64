package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cluster/keeper"
	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/literal"
)

// maxHooksFile bounds the file of --hooks, in bytes.
const maxHooksFile = 64 << 10

// hooksFile is the file of --hooks.
type hooksFile struct {
	Hooks []hookEntry `yaml:"hooks"`
}

type hookEntry struct {
	Name    string `yaml:"name"`
	On      any    `yaml:"on"`      // a list, or comma-separated text
	Program any    `yaml:"program"` // a list, or a path
	URL     string `yaml:"url"`
	Secret  string `yaml:"secret"`  // a reference
	Timeout string `yaml:"timeout"` // a duration
	Veto    string `yaml:"veto"`    // a boolean
}

// loadHooks reads the --hooks file. The keeper runs the programs listed there, so only the owner may write the
// file.
func loadHooks(path string, dev bool) ([]hook.Spec, error) {
	if path == "" {
		return nil, nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is no regular file", path)
	case info.Mode().Perm()&0o022 != 0:
		return nil, fmt.Errorf("%s has the mode %v: others may write it, and what it names is run by this keeper (chmod go-w)", path, info.Mode().Perm())
	}
	data, err := io.ReadAll(io.LimitReader(file, maxHooksFile+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxHooksFile {
		return nil, fmt.Errorf("%s is larger than %d bytes; is it the right file?", path, maxHooksFile)
	}
	specs, err := parseHooks(data, dev)
	if err != nil {
		if line, column, advice := literal.Stray(string(data)); line > 0 {
			err = fmt.Errorf("%w; line %d:%d has %s", err, line, column, advice)
		}
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return specs, nil
}

// parseHooks reads the YAML and turns a panic of the library into an error.
func parseHooks(data []byte, dev bool) (specs []hook.Spec, err error) {
	defer func() {
		if r := recover(); r != nil {
			specs, err = nil, fmt.Errorf("not readable as YAML (%v)", r)
		}
	}()
	body, err := settings.Document(data)
	if err != nil {
		return nil, err
	}
	var file hooksFile
	if body != nil {
		ast.Walk(verbatim{}, body)
		err = yaml.NodeToValue(body, &file, yaml.Strict())
	}
	if err != nil {
		return nil, errors.New(yaml.FormatError(err, false, false)) // without the source: it may hold a URL's token
	}
	if len(file.Hooks) == 0 {
		return nil, errors.New("no hooks: want a list \"hooks:\"")
	}
	for _, e := range file.Hooks {
		spec, err := e.spec(dev)
		if err != nil {
			return nil, fmt.Errorf("hook %s: %w", e.Name, err)
		}
		specs = append(specs, spec)
	}
	return specs, keeper.ValidateHooks(specs)
}

func (e hookEntry) spec(dev bool) (spec hook.Spec, err error) {
	spec = hook.Spec{Name: e.Name, URL: e.URL}
	if spec.On, err = textsOf(e.On, literal.List); err != nil {
		return spec, fmt.Errorf("on: %w", err)
	}
	if spec.Program, err = textsOf(e.Program, programOf); err != nil {
		return spec, fmt.Errorf("program: %w", err)
	}
	if spec.Veto, err = literal.Bool(cmp.Or(e.Veto, "false")); err != nil {
		return spec, fmt.Errorf("veto: %w", err)
	}
	if e.Timeout != "" {
		if spec.Timeout, err = literal.Seconds(e.Timeout); err != nil || spec.Timeout <= 0 {
			return spec, fmt.Errorf("timeout %q: want a duration such as 5s, at most %s", e.Timeout, hook.MaxTimeout)
		}
	}
	if e.Secret != "" {
		spec.Secret = func() (string, error) {
			secret, err := conf.ResolveSecret(e.Secret, daemon.ReadSecretFile, os.LookupEnv, dev)
			return secret.Reveal(), err
		}
		if _, err := spec.Secret(); err != nil {
			return spec, fmt.Errorf("secret: %w", err)
		}
	}
	return spec, nil
}

// warnOfPrograms reports the hooks that cannot start, or that have a stray character in an argument. Neither is an
// error, because the program may be installed later, and the character may be meant.
func warnOfPrograms(log hclog.Logger, specs []hook.Spec) {
	for _, spec := range specs {
		if len(spec.Program) == 0 {
			continue
		}
		if _, err := exec.LookPath(spec.Program[0]); err != nil {
			log.Warn("a hook's program cannot run: install it, and give each argument its own entry in the list", "hook", spec.Name, "error", err)
		}
		for i, arg := range spec.Program {
			if _, _, advice := literal.Stray(arg); advice != "" {
				log.Warn("a hook's argument has a stray character", "hook", spec.Name, "argument", i, "character", advice)
			}
		}
	}
}
