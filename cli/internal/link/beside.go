package link

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/trust"
)

// Found makes the CA of a new fleet in a keeper's empty data directory, and saves the first operator's identity.
// OpenTrust then starts the keeper closed. Found does nothing for a keeper with state, or with another source of its identity.
func (n Network) Found(dataDir, operatorFile string) (founded bool, err error) {
	if fresh, err := isFresh(dataDir); err != nil || !fresh || n.Expects(dataDir) {
		return false, err
	}
	ca, err := trust.NewAuthority("")
	if err != nil {
		return false, err
	}
	operator, err := ca.Issue(api.Identity{Role: api.RoleOperator, Name: "founder"})
	if err != nil {
		return false, err
	}
	// The trust directory appears whole. A crash must not leave a used directory that would start an open fleet.
	dir := TrustDir(dataDir)
	draft := &member{dir: dir + draftSuffix}
	if err := errors.Join(os.RemoveAll(draft.dir), draft.store(tlsOnlyFile, "")); err != nil {
		return false, err
	}
	holder, err := trust.Open(draft.dir)
	if err == nil {
		err = holder.SetAuthority(ca)
	}
	if err == nil {
		err = os.Rename(draft.dir, dir)
	}
	if err == nil {
		err = durable.Write(operatorFile, operator.File(), 0o600)
	}
	if err != nil {
		return false, fmt.Errorf("found a fleet in %s: %w", dataDir, err)
	}
	return true, nil
}

// Beside returns the network of a second daemon in a keeper's process, with its own identity below dataDir.
// The keeper's CA certifies that identity once, and its name then stays. Beside waits for the CA's key, which a keeper that joins gets later.
func (n Network) Beside(ctx context.Context, dataDir string, claim api.Identity, log hclog.Logger) (Network, error) {
	other := Network{Relays: n.Relays}
	if err := other.LoadTrust(dataDir); err != nil {
		return other, err
	}
	if own, enrolled := other.Trust.Identity(); enrolled {
		claim.Name = own.Name
	}
	if err := other.OpenTrust(dataDir, claim, log); err != nil {
		return other, err
	}
	if _, enrolled := other.Trust.Identity(); enrolled {
		return other, nil
	}
	if _, enrolled := n.Trust.Identity(); n.Trust.External() || !enrolled && !n.member.awaitsIdentity() {
		return other, fmt.Errorf("this keeper has no CA that could certify the %s: give it a join file and restart it, or run zeroproxy", claim.Role)
	}
	if err := n.await(ctx, func() (bool, error) { return n.Trust.Authority() != nil, nil }); err != nil {
		return other, err
	}
	return other, other.Trust.Certify(n.Trust.Authority(), claim, n.Trust.Mode())
}
