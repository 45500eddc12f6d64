package configs

import (
	"context"
	"errors"
	"sync"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// withAddresses replaces the servers' names in an operator's text. It calls the keepers only if the text has one.
func withAddresses(ctx context.Context, a *app.App, content []byte) ([]byte, error) {
	var agents []api.Agent
	var groups []api.Group
	read := sync.OnceValue(func() (err error) {
		agents, err = lookup.Agents(ctx, a)
		if err == nil {
			groups, err = lookup.Groups(ctx, a, "")
		}
		return err
	})
	text, err := confedit.WithAddresses(string(content), func() ([]api.Agent, []api.Group, error) {
		err := read()
		return agents, groups, err
	})
	return []byte(text), err
}

// parseFile returns an operator's text with addresses, and its meaning. It refuses a new value that has two readings.
func parseFile(ctx context.Context, a *app.App, content []byte, dev bool) ([]byte, *conf.Config, error) {
	content, err := withAddresses(ctx, a, content)
	if err != nil {
		return nil, nil, err
	}
	parsed, err := conf.Parse(content, conf.Options{Dev: dev})
	if err == nil {
		err = checkFileUnits(ctx, a, parsed)
	}
	return content, parsed, err
}

// invalidFile words an error of parseFile.
func invalidFile(name string, err error) error {
	if wrong, ok := errors.AsType[*conf.Errors](err); ok {
		return input.InvalidFile(name, wrong)
	}
	return exit.BadInputf("%s: %w", name, err)
}
