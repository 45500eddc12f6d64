package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
)

// installCommand stands in for cp, which zero's image lacks.
func installCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "install DIRECTORY",
		Short:   "Copy zeroagent and zeroctl to a volume, for a container of a database image",
		Example: "  zeroagent install /zero/bin",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			self, err := os.Executable()
			if err != nil {
				return err
			}
			for name, from := range map[string]string{"zeroagent": self, "zeroctl": filepath.Join(filepath.Dir(self), "zeroctl")} {
				if err := copyProgram(from, args[0], name); err != nil {
					return fmt.Errorf("copy %s to %s: %w", name, args[0], err)
				}
			}
			return nil
		},
	}
}

// copyProgram replaces the file by a rename, because another container may run it.
func copyProgram(from, dir, name string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	target, err := os.CreateTemp(dir, "."+name)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	if err = errors.Join(err, target.Chmod(0o755), target.Sync(), target.Close()); err == nil {
		err = os.Rename(target.Name(), filepath.Join(dir, name))
	}
	return errors.Join(err, os.RemoveAll(target.Name()))
}
