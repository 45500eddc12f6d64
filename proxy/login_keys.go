package proxy

import (
	"context"
	"crypto/rsa"
	"strings"

	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
)

// carriedSecrets is the folder whose files Config.ReadSecretFile fetches from the keepers.
const carriedSecrets = "/var/lib/zero/proxy/fleet-secrets/"

// loginKeys are what the logins of a group's own accounts need from the keepers. Each is absent until the keepers have it.
type loginKeys struct {
	check    accounts.CheckKey
	password *rsa.PrivateKey
	pem      string // of password
}

// loginSecrets names the secrets of a group's loginKeys that this proxy may have.
func (p *Proxy) loginSecrets(c *conf.Config, g *conf.HostGroup) (names []string) {
	if !g.ServerAccounts || p.cfg.StoreSecret == nil {
		return nil
	}
	if c.Edition >= accounts.CheckKeyEdition {
		names = append(names, g.Name+api.CheckKeySuffix)
	}
	if g.Flavor == api.FlavorMySQL && !p.cfg.isLocal() {
		names = append(names, g.Name+api.PasswordKeySuffix)
	}
	return names
}

// readLoginKeys keeps the former value of a key that cannot be read.
func (p *Proxy) readLoginKeys(c *conf.Config, g *conf.HostGroup) loginKeys {
	keys := p.live.Load().keys[g.Name]
	for _, name := range p.loginSecrets(c, g) {
		content, err := p.cfg.ReadSecretFile(carriedSecrets + name)
		switch text := strings.TrimSpace(string(content)); {
		case err != nil:
		case name == g.Name+api.CheckKeySuffix:
			keys.check = accounts.CheckKey(text)
		case text != keys.pem:
			keys.pem = text
			keys.password, err = accounts.ParsePasswordKey(text)
		}
		if err != nil {
			p.log.Debug("a key of logins is not available", "secret", name, "error", err)
		}
	}
	return keys
}

// refetchLoginKeys replaces the stored keys, because keepers from an older snapshot may have made new ones.
func (p *Proxy) refetchLoginKeys(ctx context.Context, now *live) (done bool) {
	p.mu.Lock()
	link := p.link
	p.mu.Unlock()
	if now.conf == nil || link == nil {
		return false
	}
	for i := range now.conf.HostGroups {
		for _, name := range p.loginSecrets(now.conf, &now.conf.HostGroups[i]) {
			var secret api.Secret
			err := p.call(ctx, link, api.SecretGet, api.SecretRequest{Name: name}, &secret)
			if stored, _ := p.cfg.ReadSecretFile(carriedSecrets + name); err == nil && strings.TrimSpace(string(stored)) != strings.TrimSpace(secret.Value) {
				err = p.cfg.StoreSecret(name, secret.Value)
			}
			if code, _ := api.CodeOf(err); code != api.OK && code != api.KeyMissing {
				return false
			}
		}
	}
	return true
}
