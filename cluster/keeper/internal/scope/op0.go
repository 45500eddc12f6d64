package scope

import (
	"net"
	"net/netip"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Op0 judges the op-0 frames that reach one keeper. A follower forwards only the frames that it has permitted.
type Op0 struct {
	env      *feature.Env
	refusals *access.Refusals
}

// NewOp0 returns the judge of a keeper's op-0 frames.
func NewOp0(env *feature.Env) *Op0 { return &Op0{env, access.NewRefusals(env.Log)} }

// Permit returns the permit of one connection. It follows the roster, so a close or a revocation holds from the next frame on.
func (o *Op0) Permit(conn net.Conn) transport.SectionPermit {
	caller := wire.Principal{Remote: conn.RemoteAddr(), TLS: transport.TLSState(conn)}
	var permit transport.SectionPermit
	if caller.TLS == nil {
		permit = o.plain(caller.Remote)
	} else if who, err := o.env.Trust.Peer(caller.TLS); err != nil {
		permit = func([]byte, bool) error { return err }
	} else {
		caller.Role, caller.ID, caller.Identity = who.Role, who.Name, &who
		permit = o.proved(&who)
	}
	return func(id []byte, update bool) error {
		err := permit(id, update)
		if err != nil {
			o.refusals.Log("op 0", caller, err)
		}
		return err
	}
}

func (o *Op0) proved(who *api.Identity) transport.SectionPermit {
	return func(id []byte, update bool) error {
		if err := o.env.Trust.Check(*who); err != nil {
			return err
		}
		return access.Op0(who, id, update)
	}
}

// plain reads the roster's rule once for each change, not for each frame.
func (o *Op0) plain(remote net.Addr) transport.SectionPermit {
	var (
		source  netip.Addr
		changed <-chan struct{}
		closed  bool
		allowed access.PlainIDs
		last    string // most clients use one id, which is then copied once
	)
	if tcp, ok := remote.(*net.TCPAddr); ok {
		source = tcp.AddrPort().Addr().Unmap()
	}
	follow := func() {
		changed = o.env.Trust.Changed()
		roster := o.env.Trust.Roster()
		closed, allowed = roster.Mode == api.TrustClosed, access.PlainIDsOf(roster.Plain, source)
	}
	follow()
	return func(id []byte, _ bool) error {
		select {
		case <-changed:
			follow()
		default:
		}
		if closed && !allowed.Has(id) {
			return api.Errorf(api.PlainRefused, "the fleet is closed, and %s may not use the id %.64q without a certificate: "+
				"use a client's identity or a node's frame port, or ask an operator for `zeroctl trust allow`", source, id)
		}
		if last != string(id) {
			last = string(id)
		}
		o.env.NotePlain(api.PlainOp0, remote, last)
		return nil
	}
}
