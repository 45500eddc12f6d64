package cluster

import (
	"fmt"
	"net"
)

// ProvedConn is a Raft connection that knows how far its peer can be trusted. The node asks no quorum about it.
type ProvedConn interface {
	net.Conn
	// Keeper returns the name in the peer's certificate, or "" on a plain connection. An error refuses the peer.
	Keeper() (string, error)
	// Outdated reports whether a dialled connection must be replaced before its next request.
	Outdated() bool
}

// nameOf returns a member's name in the local state, or "" if unknown.
func (n *Node) nameOf(id string) string {
	if m := n.State().Member(id); m != nil {
		return m.Name
	}
	return ""
}

// vet decides on an incoming connection. It checks the certificate first, because a preamble can stop this keeper.
// The error explains the replies needsProof and otherName.
func (s *stream) vet(c net.Conn, p preamble) (preambleReply, error) {
	if proved, ok := c.(ProvedConn); ok {
		if _, err := proved.Keeper(); err != nil {
			return needsProof, err
		}
	}
	if err := s.fits(c, p.sender); err != nil {
		return otherName, err
	}
	return s.judge(p), nil
}

// fits refuses a peer whose certificate names another keeper than the member. A joining keeper knows no names yet.
func (s *stream) fits(c net.Conn, member string) error {
	proved, ok := c.(ProvedConn)
	if !ok {
		return nil
	}
	name, err := proved.Keeper()
	if err != nil || name == "" {
		return err
	}
	if want := s.name(member); want != "" && want != name {
		return fmt.Errorf("the certificate is that of keeper %s, but member %s is keeper %s: check the address, and that each keeper has its own directory",
			name, member, want)
	}
	return nil
}
