package reset

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/transport/durable"
)

// Dir holds what was set aside. A data directory with nothing else counts as empty.
const Dir = "before-reset"

// lockFile is the file of durable.Lock, which must never move.
const lockFile = "lock"

// Command returns a daemon's reset command. choose takes the files that the operator has named, and returns those to set
// aside. dir is read when the command runs.
func Command(dir *string, short, long string, choose func(named []string) ([]string, error)) *cobra.Command {
	return &cobra.Command{
		Use: "reset [FILE...]", Short: short, Args: cobra.ArbitraryArgs,
		Long: long + "\n\nThe daemon must be stopped. Nothing is deleted: the files move to " + Dir + "/ in --data.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if *dir == "" {
				return errors.New("reset: --data DIR is needed")
			}
			files, err := choose(args)
			if err != nil {
				return fmt.Errorf("reset: %w", err)
			}
			done, err := SetAside(*dir, files...)
			if err != nil {
				return fmt.Errorf("reset: %w", err)
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), done)
			return err
		},
	}
}

// All lists the state in a data directory.
func All(dir string) (names []string, _ error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if isState(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func isState(name string) bool {
	first, _, _ := strings.Cut(filepath.ToSlash(name), "/")
	return filepath.IsLocal(name) && !slices.Contains([]string{".", Dir, lockFile, "lost+found", settings.NewDefaultsFile}, first)
}

// SetAside moves files of dir into Dir, and says what it did. A relative path starts at dir. SetAside moves nothing if a
// file is absent or lies elsewhere, or if a program has locked dir.
func SetAside(dir string, files ...string) (done string, err error) {
	if len(files) == 0 {
		return dir + " has nothing to set aside", nil
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return "", err
	}
	if _, err := os.Stat(filepath.Join(dir, lockFile)); err == nil { // a lock file that root made would shut the daemon out
		lock, err := durable.Lock(dir)
		if err != nil {
			return "", err
		}
		defer lock.Close()
	}
	root, err := os.OpenRoot(dir) // the caller may be root, and follows none of the daemon's links out of dir
	if err != nil {
		return "", err
	}
	defer root.Close()
	var names []string
	for _, file := range files {
		name := strings.TrimPrefix(filepath.Clean(file), dir+string(filepath.Separator))
		if !isState(name) {
			return "", fmt.Errorf("%s is no state file in %s", file, dir)
		}
		if _, err := root.Lstat(name); err != nil {
			return "", fmt.Errorf("in %s: %w", dir, err)
		}
		names = append(names, name)
	}
	aside := filepath.Join(Dir, time.Now().UTC().Format("20060102T150405.000000Z"))
	for _, name := range names {
		from, to := filepath.Dir(name), filepath.Join(aside, filepath.Dir(name))
		err := cmp.Or(root.MkdirAll(to, 0o700), root.Rename(name, filepath.Join(aside, name)))
		if err = cmp.Or(err, durable.SyncDir(filepath.Join(dir, to)), durable.SyncDir(filepath.Join(dir, from))); err != nil {
			return "", fmt.Errorf("in %s: %w", dir, err)
		}
	}
	return fmt.Sprintf("set aside in %s: %s", filepath.Join(dir, aside), strings.Join(names, ", ")), nil
}
