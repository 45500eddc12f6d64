package trust

import (
	"bytes"
	"fmt"
	"os"
)

// source is the identity file that a Holder follows. Holder.mu guards content.
type source struct {
	path    string
	content []byte
}

// Follow is Load for a program that may outlive its certificate, and calls Reread before it connects.
func Follow(path string) (*Holder, error) {
	h, content, err := load(path)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() { // a pipe can be read only once
		h.source = &source{path, content}
	}
	return h, nil
}

// Reread takes a renewed identity from the file of Follow, and does nothing for other Holders.
// If the file is unusable or somebody else's, the former identity stays in use, and Damage says why.
func (h *Holder) Reread() {
	if h == nil || h.source == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	next, content, err := load(h.source.path)
	h.damage = err
	if err != nil || bytes.Equal(content, h.source.content) {
		return
	}
	if was, is := h.now().own.identity, next.now().own.identity; was.Fleet != is.Fleet || was.Role != is.Role || was.Name != is.Name {
		h.damage = fmt.Errorf("%s is for %s %s of %s, and this program runs as %s %s of %s", h.source.path, is.Role, is.Name, is.Fleet, was.Role, was.Name, was.Fleet)
		return
	}
	h.source.content = content
	h.publish(*next.now())
}

// SignedByKeepers reports whether a fleet's own CA has certified the identity, so that Renew works.
func (h *Holder) SignedByKeepers() bool {
	s := h.now()
	for _, ca := range s.trusted {
		if len(ca.URIs) == 1 && ca.URIs[0].Scheme == scheme && signedBy(s.chain, ca) {
			return true
		}
	}
	return false
}
