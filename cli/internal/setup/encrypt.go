package setup

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/api"
)

const ownCertificates = "for certificates of your own, set the group's tls and tls_ca"

// setAuthority makes the proxies encrypt, and verify against that certificate. An empty one turns that off.
func setAuthority(group, certificate string) confedit.Edit {
	if certificate != "" {
		certificate = strconv.Quote(certificate)
	}
	return confedit.SetGroup(group, "tls_authority", certificate)
}

// neededLevel is a feature level that has all that setup puts into a configuration.
const neededLevel = 22

// hasOlderKeeper reports whether a keeper may refuse such a configuration.
func (v view) hasOlderKeeper() bool {
	return slices.ContainsFunc(v.Members, func(m api.Member) bool { return m.Name != "" && m.FeatureLevel < neededLevel })
}

// Encrypt turns TLS between the proxies and a group's servers on or off. It needs only an operator's identity.
func (s Session) Encrypt(ctx context.Context, group string, on bool) (Result, error) {
	result, f := Result{Plan: []string{}}, &fleet{open: s.Configured}
	v, err := f.view(ctx)
	if err != nil {
		return result, err
	}
	g := v.group(group)
	if g.Name == "" {
		return result, refuse("there is no host group %q: `zeroctl group list` shows the groups", group)
	}
	now, err := f.configured(ctx, g.Cluster, group)
	if err != nil {
		return result, err
	}
	if now.TLS {
		return result, refuse("host group %s has tls: true, which decides in place of this command: remove tls and tls_ca from the configuration first", group)
	}
	certificate, text := "", "Let the proxies connect to the servers without TLS. Accounts with REQUIRE SSL can then no longer log in."
	if on {
		text = "Let the proxies connect to the servers with TLS, and verify their certificates against the group's CA."
		if certificate, err = f.provenAuthority(ctx, g); err != nil {
			return result, err
		}
	}
	var steps []step
	if certificate != now.TLSAuthority {
		result.note("An open session keeps its connection until it ends or the primary changes.")
		steps = []step{{"configuration", text, func(ctx context.Context) error {
			return f.edit(ctx, g.Cluster, "", "group encrypt", setAuthority(group, certificate))
		}}}
	}
	if agreed, err := s.propose(ctx, &result, "host group "+group, goOn, steps); !agreed {
		return result, err
	}
	return result, s.perform(ctx, steps)
}

// provenAuthority returns the certificate of the group's CA, once every server has shown one that a proxy will accept.
func (f *fleet) provenAuthority(ctx context.Context, g api.Group) (string, error) {
	secrets, err := f.secretsOf(ctx, g.Cluster, g.Name, false)
	if hasCode(err, api.KeyMissing) {
		return "", refuse("the keepers have no CA of host group %s: in containers, use the chart's database.encrypt or `zeroctl containers apply --encrypt`; %s", g.Name, ownCertificates)
	} else if err != nil {
		return "", err
	}
	primary, replicas, silent, err := visit(ctx, g, secrets.Probe)
	if err = errors.Join(append(silent, err)...); err != nil {
		return "", refuse("every server must show its certificate first: %w", err)
	}
	for _, p := range append(replicas, primary) {
		if p.Certificate == nil {
			return "", refuse("%s offers no TLS: an adopted server gets its certificate with `zeroctl group restart %s`", p.Address, g.Name)
		}
		if err := secrets.ca.Verify(p); err != nil {
			return "", refuse("the proxies would refuse the certificate of %s (%w): %s", p.Address, err, ownCertificates)
		}
	}
	return secrets.ca.Certificate(), nil
}

// newGroupsEncryption returns the edits that encrypt the group which this host founds, if its server and the keepers allow that.
func (h *host) newGroupsEncryption(ctx context.Context, v view) ([]confedit.Edit, error) {
	if h.Server.Protection != dbserver.Verified || v.hasOlderKeeper() {
		return nil, nil
	}
	secrets, err := h.secrets(ctx)
	if err != nil {
		return nil, err
	}
	return []confedit.Edit{setAuthority(h.Group, secrets.ca.Certificate())}, nil
}

// proxiesVerify reports whether the group that this server enters needs a certificate of that CA.
func (h *host) proxiesVerify(ctx context.Context, ca dbserver.Authority) (bool, error) {
	if h.Origin == newPrimary || h.Origin == adoptedPrimary {
		return false, nil
	}
	g, err := h.fleet.configured(ctx, h.Cluster, h.Group)
	return g.TLSCA == "" && g.TLSAuthority == ca.Certificate(), err
}

// SetEncryption carries out Encrypt. Every supervised server has a certificate of the CA.
func (d Declared) SetEncryption(ctx context.Context) error {
	if d.Encrypt == nil {
		return nil
	}
	certificate := ""
	if *d.Encrypt {
		certificate = d.Authority
	}
	return d.fleet().edit(ctx, d.Cluster, "", DeclaredReason, setAuthority(d.Name, certificate))
}
