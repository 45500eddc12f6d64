//go:build linux && !portable

package backups

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/zerokeeper/zero/agent/backup/crypt"
	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/files"
	"github.com/zerokeeper/zero/cli/ctl/internal/lookup"
	"github.com/zerokeeper/zero/cli/internal/console"
	"github.com/zerokeeper/zero/cli/internal/storage"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// readKeepers sends a query to the keepers.
type readKeepers = func(ctx context.Context, name string, in, out any) error

// policyIn returns a group's backup policy in the text of a configuration.
func policyIn(text, group string) (api.BackupPolicy, error) {
	c, err := conf.Parse([]byte(text), conf.Options{Dev: true})
	if err != nil {
		return api.BackupPolicy{}, fmt.Errorf("this zeroctl cannot read the configuration, and may need an upgrade: %w", err)
	}
	g, ok := c.HostGroup(group)
	if !ok {
		return api.BackupPolicy{}, lookup.NoSuchGroup(group)
	}
	return g.Backup, nil
}

// livePolicy returns a group's policy, even a disabled one. Without a name, all policies must have one storage.
func livePolicy(ctx context.Context, read readKeepers, group string) (found api.BackupPolicy, _ error) {
	groups, err := connection.Pages(ctx, 0, func(ctx context.Context, page api.Page) ([]api.Group, string, error) {
		var answer api.GroupListAnswer
		err := read(ctx, api.GroupList, api.GroupListRequest{Name: group, Page: page}, &answer)
		return answer.Groups, answer.Next, err
	})
	if err != nil {
		return found, err
	}
	for _, g := range groups {
		var live api.ConfigShowAnswer
		if err := read(ctx, api.ConfigShow, api.ConfigShowRequest{Cluster: g.Cluster}, &live); err != nil {
			return found, err
		}
		switch p, err := policyIn(live.Content, g.Name); {
		case err != nil:
			return found, err
		case found.Storage == "":
			found = p
		case p.Storage != "" && (p.Storage != found.Storage || p.S3Endpoint != found.S3Endpoint):
			return found, fmt.Errorf("host groups %s and %s have different repositories, so name a group", found.HostGroup, g.Name)
		}
	}
	if found.Storage == "" {
		return found, console.ErrNoStorage
	}
	return found, nil
}

func readSecret(ctx context.Context, read readKeepers, name string) (string, error) {
	var secret api.Secret
	err := read(ctx, api.SecretGet, api.SecretRequest{Name: name}, &secret)
	return secret.Value, err
}

// underPolicy completes settings that name no storage from a group's policy. It goes on without a private key that this
// caller or this host cannot have, because only some commands need it, and those say so.
func underPolicy(ctx context.Context, read readKeepers, own storage.Settings, group string, lookupEnv func(string) (string, bool)) (storage.Settings, error) {
	p, err := livePolicy(ctx, read, group)
	if err != nil {
		return own, err
	}
	secrets := map[string]string{}
	if name := api.BackupSecret(p.S3SecretKey); name != "" && !own.HasCredentials() {
		if secrets[name], err = readSecret(ctx, read, name); err != nil {
			return own, fmt.Errorf("the key of %s is not to be had, so give --s3-access-key-id and --s3-secret-key-ref: %w", p.Storage, err)
		}
	}
	if name := api.BackupSecret(p.Identity); name != "" {
		secrets[name], err = readSecret(ctx, read, name)
	} else if p.Identity != "" {
		_, err = storage.ReadIdentities(p.Identity, lookupEnv)
	}
	p.Recipients = ""
	if err != nil {
		p.Identity = ""
	}
	return own.Under(api.BackupOrder{Policy: p, Secrets: secrets}), nil
}

// keysOfFile reads the private keys of a file, which it creates if need be.
func keysOfFile(path string) (*crypt.Keys, error) {
	content, err := os.ReadFile(path)
	text := conf.TrimBOM(string(content))
	if errors.Is(err, fs.ErrNotExist) {
		if text, _, err = crypt.Generate(); err == nil {
			err = files.WriteKey(path, text)
		}
	}
	if err != nil {
		return nil, err
	}
	return new(crypt.Keys).With(text)
}
