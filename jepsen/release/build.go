package release

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// The names of the first three releases.
const (
	First  = "a4829d8"
	Second = "e8d12b4"
	third  = "60f2ae5"
)

// Early reports whether name is a release without certificates, MySQL groups, encrypted backups and rewinds.
func Early(name string) bool { return name == First || name == Second }

// HasSetup reports whether name is a release with zeroctl setup, carried secrets, replay, backup policies and an archive's index.
func HasSetup(name string) bool { return !Early(name) && name != third }

// nameLength is the number of a commit's digits that name its release.
const nameLength = len(First)

//go:embed commits.txt
var commits string

// Names returns the releases, oldest first. A release's programs report its name as their version.
func Names() []string {
	var names []string
	for commit := range strings.FieldsSeq(commits) {
		names = append(names, commit[:nameLength])
	}
	return names
}

// Dir returns the directory below bin into which Build puts a release's programs.
func Dir(bin, name string) string { return filepath.Join(bin, "released", name) }

// Build builds the four programs of every release. The working directory must be the root of a clone with its whole history.
func Build(ctx context.Context, bin string) error {
	bin, err := filepath.Abs(bin)
	if err != nil {
		return fmt.Errorf("build the releases: %w", err)
	}
	for commit := range strings.FieldsSeq(commits) {
		if err := build(ctx, bin, commit); err != nil {
			return fmt.Errorf("build release %s: %w", commit[:nameLength], err)
		}
	}
	return nil
}

func build(ctx context.Context, bin, commit string) (err error) {
	// `make compat` compiles the releases at the same path, so Go's build cache serves both.
	name, source := commit[:nameLength], filepath.Join(bin, "_source")
	if err := errors.Join(os.RemoveAll(source), os.MkdirAll(source, 0o755)); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(source)) }()
	archive := filepath.Join(source, "source.tar")
	if text, err := exec.CommandContext(ctx, "git", "archive", "-o", archive, commit).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s: it takes the repository with its whole history (git fetch --unshallow)", err, text)
	}
	if text, err := exec.CommandContext(ctx, "tar", "-xf", archive, "-C", source).CombinedOutput(); err != nil {
		return fmt.Errorf("unpack its sources: %w: %s", err, text)
	}
	compile := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags", "-X github.com/zerokeeper/zero/cli/daemon.Version="+name,
		"-o", Dir(bin, name)+string(filepath.Separator), "./cli/zerokeeper", "./cli/zeroproxy", "./cli/zeroagent", "./cli/zeroctl")
	compile.Dir = source
	if text, err := compile.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, text)
	}
	return nil
}
