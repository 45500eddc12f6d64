package fleet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	// buildTimeout bounds the build of the programs, which takes a minute or two when Go's cache is cold.
	buildTimeout = 10 * time.Minute
	// zeroctlTimeout bounds a zeroctl call whose context has no deadline.
	zeroctlTimeout = time.Minute
	// leaderTimeout bounds one keeper's answer to "do you lead?".
	leaderTimeout = 500 * time.Millisecond
)

// Programs are the names of zero's programs.
var Programs = []string{"zerokeeper", "zeroproxy", "zeroagent", "zeroctl"}

// ErrNoModule is returned when the programs have to be built and the working directory is not in zero's sources.
var ErrNoModule = errors.New("not in the sources of zero: set ZERO_BIN to the directory with its programs")

// BinDir returns Options.BinDir or $ZERO_BIN. Without either, the first call builds the programs.
func (f *Fleet) BinDir(ctx context.Context) (string, error) {
	f.build.Do(func() {
		if f.buildDir = f.opts.BinDir; f.buildDir == "" {
			f.buildDir = os.Getenv("ZERO_BIN")
		}
		if f.buildDir != "" {
			f.buildDir, f.buildErr = filepath.Abs(f.buildDir)
			return
		}
		f.buildDir = filepath.Join(f.dir, ".bin")
		f.buildErr = f.Build(ctx, f.buildDir)
	})
	return f.buildDir, f.buildErr
}

// Build builds zero's programs from the sources around the working directory into dir. flags are flags of `go build`, such
// as "-tags=nohold" or "-race".
func (f *Fleet) Build(ctx context.Context, dir string, flags ...string) error {
	root, err := moduleRoot()
	if err != nil {
		return fmt.Errorf("build the programs: %w", err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("build the programs: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, buildTimeout)
	defer cancel()
	args := append([]string{"build", "-o", dir + string(filepath.Separator)}, flags...)
	for _, name := range Programs {
		args = append(args, "./cli/"+name)
	}
	res, err := f.runIn(ctx, root, "", "go", args...)
	if err != nil {
		return fmt.Errorf("build the programs: %w", err)
	}
	if res.Code != 0 {
		return fmt.Errorf("build the programs: exit %d: %s%s", res.Code, res.Stdout, res.Stderr)
	}
	return nil
}

// moduleRoot is the nearest directory above the working directory with both a go.mod and the programs' sources.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		_, errMod := os.Stat(filepath.Join(dir, "go.mod"))
		_, errCLI := os.Stat(filepath.Join(dir, "cli", "zerokeeper"))
		if errMod == nil && errCLI == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", ErrNoModule
		}
		dir = parent
	}
}

// Zeroctl runs zeroctl against the fleet's keepers. A nonzero exit code is no error.
func (f *Fleet) Zeroctl(ctx context.Context, args ...string) (Result, error) {
	return f.ZeroctlInput(ctx, "", args...)
}

// ZeroctlInput is Zeroctl with text for its standard input.
func (f *Fleet) ZeroctlInput(ctx context.Context, stdin string, args ...string) (Result, error) {
	bin, err := f.BinDir(ctx)
	if err != nil {
		return Result{}, err
	}
	if _, has := ctx.Deadline(); !has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, zeroctlTimeout)
		defer cancel()
	}
	var keepers []string
	if addrs := f.KeeperAddrs(); addrs != "" { // trust init comes before the keepers
		keepers = []string{"--keepers", addrs}
	}
	return f.RunInput(ctx, stdin, filepath.Join(bin, "zeroctl"), slices.Concat(keepers, f.opts.Flags.Ctl, args)...)
}

// Ctl is Zeroctl for a command that must succeed. It returns the standard output in either case.
func (f *Fleet) Ctl(ctx context.Context, args ...string) (string, error) {
	res, err := f.Zeroctl(ctx, args...)
	if err == nil && res.Code != 0 {
		err = fmt.Errorf("zeroctl %s: exit %d: %s%s", strings.Join(args, " "), res.Code, res.Stdout, res.Stderr)
	}
	return res.Stdout, err
}

// WaitHealthy waits until `zeroctl status` exits with 0, or ctx ends.
func (f *Fleet) WaitHealthy(ctx context.Context) error {
	return testkit.Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error {
		_, err := f.Ctl(ctx, "status")
		return err
	})
}

// LinkPrograms points symlinks in dir at the programs in another directory. A fleet whose BinDir is dir then starts those, as
// after the installation of a package.
func LinkPrograms(dir, programs string) error {
	for _, program := range Programs {
		link := filepath.Join(dir, program)
		if err := os.RemoveAll(link); err != nil {
			return err
		}
		if err := os.Symlink(filepath.Join(programs, program), link); err != nil {
			return err
		}
	}
	return nil
}
