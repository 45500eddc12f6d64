package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/reset"
)

func (o *options) resetCommand() *cobra.Command {
	const long = `reset sets all of the keeper's state aside, so that it joins as a new member. Remove the old
member with zeroctl member remove. In a fleet with certificates, the keeper needs a join file
again. With FILE, reset sets only a damaged certificate aside.

The keeper keeps the other keepers' addresses, and asks them too unless you change --join.`
	return reset.Command(&o.data, "Set a stopped keeper's state aside, so that it joins as a new member", long, func(named []string) ([]string, error) {
		return toReset(o.data, named)
	})
}

// toReset returns all of a stopped keeper's state, or the named certificates. With a part of its files, a member could vote twice.
func toReset(dir string, named []string) ([]string, error) {
	switch log, err := os.Open(filepath.Join(dir, "raft.db")); {
	case err == nil:
		defer log.Close()
		if err := syscall.Flock(int(log.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
			return nil, fmt.Errorf("a keeper uses %s: stop it first (%w)", dir, err)
		}
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	if slices.ContainsFunc(named, func(file string) bool { return filepath.Ext(file) != ".pem" }) {
		return nil, errors.New("a keeper's files belong together: run reset without FILE")
	}
	if len(named) > 0 {
		return named, nil
	}
	if err := keepAddresses(dir); err != nil {
		return nil, err
	}
	all, err := reset.All(dir)
	return slices.DeleteFunc(all, func(name string) bool { return name == formerFile }), err
}
