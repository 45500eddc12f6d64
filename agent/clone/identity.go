package clone

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

var (
	errNoProof       = errors.New("the agent has no certificate and no token for the donor: give it a join file, or set --peer-token-ref")
	errNoCertificate = errors.New("the donor shows no certificate, for which it needs a join file and --clone-donate")
)

func (c Config) enrolled() bool {
	_, enrolled := c.Trust.Identity()
	return enrolled
}

// reach connects to a donor of the group for the clone id. An empty id is a trial.
// The token serves while one side has no identity, unless the fleet is closed.
func (c Config) reach(ctx context.Context, donor api.Peer, id string) (*link, error) {
	byIdentity, byToken := byte(kindRequest), byte(kindProof)
	if id == "" {
		byIdentity, byToken = kindTrial, kindTrial
	}
	if c.enrolled() {
		l, err := c.introduce(ctx, donor, byIdentity, id)
		if !errors.Is(err, errNoCertificate) {
			return l, err
		}
		if c.Token == nil || c.Trust.Mode() == api.TrustClosed {
			return nil, err
		}
	}
	if c.Token == nil {
		return nil, errNoProof
	}
	return c.greet(ctx, donor.Listen, c.Token, byToken)
}

// introduce connects under the fleet's identity, and sends id in a frame of that kind.
func (c Config) introduce(ctx context.Context, donor api.Peer, kind byte, id string) (_ *link, err error) {
	raw, err := c.connect(ctx, donor.Listen)
	if err != nil {
		return nil, err
	}
	late := time.AfterFunc(greetLimit, func() { raw.Close() })
	defer func() {
		if !late.Stop() {
			err = fmt.Errorf("no answer within %v", greetLimit)
		}
		if err != nil {
			raw.Close()
		}
	}()
	if _, err := io.WriteString(raw, FleetPrefix); err != nil {
		return nil, err
	}
	conn, shown, err := c.Trust.Client(ctx, newBatchConn(raw), api.RoleAgent)
	if _, refused := errors.AsType[*api.Error](err); err != nil && !refused {
		return nil, fmt.Errorf("%w: %w", errNoCertificate, err)
	}
	if err != nil {
		return nil, err
	}
	if shown.Datasource != donor.Address {
		return nil, api.Errorf(api.IdentityMismatch, "the agent of %s answers in the place of %s: correct --advertise", shown.Datasource, donor.Address)
	}
	l := newLink(ctx, conn)
	if err = l.send(kind, []byte(id)); err == nil {
		_, _, err = l.receive(kindProof)
	}
	if err != nil {
		l.close()
		return nil, err
	}
	return l, nil
}

// identify is the donor's side of introduce.
func (l *link) identify(conn *tls.Conn, holder *trust.Holder) (from caller, _ error) {
	kind, id, err := l.receive(kindRequest, kindTrial)
	if err != nil {
		return from, err
	}
	from.trial, from.clone = kind == kindTrial, string(id)
	shown, err := holder.Peer(new(conn.ConnectionState()))
	switch {
	case err != nil:
	case shown.Role != api.RoleAgent:
		err = api.Errorf(api.Forbidden, "only agents receive clones, and the certificate of %s names the role %s", shown.Name, shown.Role)
	case !from.trial && !word.MatchString(from.clone):
		err = api.Errorf(api.BadRequest, "%.64q is not the id of a clone", from.clone)
	default:
		from.identity = &shown
		return from, l.send(kindProof, nil)
	}
	return from, also(err, l.send(kindFailure, []byte(err.Error())))
}

// tokenRefusal returns why no token opens the donor now, or nil.
func (d *Donor) tokenRefusal() error {
	switch {
	case d.Trust.Mode() == api.TrustClosed && !d.Outside:
		return api.Errorf(api.PlainRefused, "its fleet is closed: give the recipient a join file, or start the donor's agent with --clone-donate-outside")
	case d.Token == nil:
		return api.Errorf(api.PlainRefused, "it has no clone token: give both agents a join file, or the same --clone-token-ref")
	}
	return nil
}

// awaitRevocation fails when the roster revokes the recipient. It returns nil when ctx ends.
func (d *Donor) awaitRevocation(ctx context.Context, recipient api.Identity) error {
	for {
		changed := d.Trust.Changed()
		if err := d.Trust.Check(recipient); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}
