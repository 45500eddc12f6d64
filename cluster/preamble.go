package cluster

import (
	"errors"
	"fmt"
	"io"
)

const (
	preambleMagic    = "ZRFT"
	preambleVersion  = 2
	maxPreambleField = 64 // bytes of each field
)

// preambleReply is the acceptor's one byte.
type preambleReply byte

const (
	accepted     preambleReply = 0
	otherCluster preambleReply = 1
	notAddressee preambleReply = 2
	otherVersion preambleReply = 3
	notMember    preambleReply = 4
	olderHere    preambleReply = 5
	olderSender  preambleReply = 6 // followed by the sender's recorded incarnation
	otherName    preambleReply = 7
	needsProof   preambleReply = 8
	secondSender preambleReply = 9
	repliesKnown               = 10
)

func (v preambleReply) String() string {
	return [...]string{
		"accepted",
		"it belongs to another cluster: one of the two was recovered alone, or the address is wrong. `zeroctl status` says what to do",
		"another member answers at its address (a keeper with a new data directory, or a stale address)",
		"it speaks another version of the Raft preamble",
		"it does not know this member: it was removed, or that group was recovered without it",
		"it runs on an older copy of its data directory, and stops",
		"this keeper runs on an older copy of its data directory",
		"this keeper's certificate has another name than its member",
		"it does not accept this keeper's certificate, or needs one. Its log has the reason",
		"another process answers as this member, so this keeper runs on a copy of its data directory",
	}[v]
}

var (
	errOtherCluster = errors.New(otherCluster.String())

	errNotRaft = errors.New("not a Raft preamble")
	// errPreambleVersion: a later version, whose fields cannot be read.
	errPreambleVersion = errors.New("unknown version of the Raft preamble")
)

// preamble opens a Raft connection; doc.go has its bytes.
type preamble struct {
	cluster   string // empty: not known yet
	sender    string // member id
	addressee string // member id

	// incarnation is the sender's. known is the addressee's incarnation in the
	// sender's state, or empty.
	incarnation, known string
}

// fields in the order of their bytes.
func (p *preamble) fields() []*string {
	return []*string{&p.cluster, &p.sender, &p.addressee, &p.incarnation, &p.known}
}

// append adds the preamble's bytes to dst. Fields are ids of at most
// maxPreambleField bytes.
func (p preamble) append(dst []byte) []byte {
	dst = append(dst, preambleMagic...)
	dst = append(dst, preambleVersion)
	for _, f := range p.fields() {
		dst = appendText(dst, *f)
	}
	return dst
}

// appendText adds one field, which has at most maxPreambleField bytes.
func appendText(dst []byte, f string) []byte {
	dst = append(dst, byte(len(f)))
	return append(dst, f...)
}

// readField reads exactly one field.
func readField(r io.Reader) (string, error) {
	var n [1]byte
	if _, err := io.ReadFull(r, n[:]); err != nil {
		return "", cut(err)
	}
	if n[0] > maxPreambleField {
		return "", fmt.Errorf("%w: a field of %d bytes", errNotRaft, n[0])
	}
	var text [maxPreambleField]byte
	if _, err := io.ReadFull(r, text[:n[0]]); err != nil {
		return "", cut(err)
	}
	return string(text[:n[0]]), nil
}

// readPreamble reads exactly the preamble, so that what follows is untouched.
func readPreamble(r io.Reader) (preamble, error) {
	var head [len(preambleMagic) + 1]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return preamble{}, fmt.Errorf("read Raft preamble: %w", err)
	}
	if string(head[:len(preambleMagic)]) != preambleMagic {
		return preamble{}, errNotRaft
	}
	if v := head[len(preambleMagic)]; v != preambleVersion {
		return preamble{}, fmt.Errorf("%w: %d", errPreambleVersion, v)
	}
	var p preamble
	for _, field := range p.fields() {
		text, err := readField(r)
		if err != nil {
			return preamble{}, err
		}
		*field = text
	}
	if p.sender == "" || p.addressee == "" {
		return preamble{}, fmt.Errorf("%w: a member id is missing", errNotRaft)
	}
	if _, err := starts(p.incarnation); err != nil {
		return preamble{}, fmt.Errorf("%w: of the sender: %w", errNotRaft, err)
	}
	if _, err := starts(p.known); err != nil && p.known != "" {
		return preamble{}, fmt.Errorf("%w: of the addressee: %w", errNotRaft, err)
	}
	return p, nil
}

// cut is the error of a preamble that ends early.
func cut(err error) error {
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("read Raft preamble: %w", err)
}
