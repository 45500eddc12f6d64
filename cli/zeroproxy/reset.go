package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/cli/internal/reset"
)

func (o *options) resetCommand() *cobra.Command {
	const long = `reset sets the named files aside, as when a message calls one damaged. The proxy then makes
them again, or fetches them from the keepers.`
	return reset.Command(&o.data, "Set a stopped proxy's damaged file aside", long, func(named []string) ([]string, error) {
		if len(named) == 0 {
			return nil, errors.New("name the file to set aside")
		}
		return named, nil
	})
}
