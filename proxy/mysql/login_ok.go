package mysql

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// welcome is what the OK of a server's login carries besides the status.
type welcome struct {
	warnings uint16
	changes  []byte // reports of the session trackers, such as the database and the character sets
}

func welcomeOf(payload []byte) (welcome, error) {
	ok, err := packet.ParseOK(payload)
	if err != nil {
		return welcome{}, err
	}
	changes, err := changesOf(payload)
	return welcome{ok.Warnings, changes}, err
}

// changesOf returns the trackers' reports in an OK packet.
func changesOf(payload []byte) ([]byte, error) {
	ok, err := packet.ParseOK(payload)
	if err != nil || ok.Status&packet.StatusStateChanged == 0 {
		return nil, err
	}
	rest := payload[1:]
	for range 2 { // affected rows and insert id
		_, n, err := packet.ReadLenenc(rest)
		if err != nil {
			return nil, err
		}
		rest = rest[n:]
	}
	var field []byte
	rest = rest[4:] // status and warnings
	for range 2 {   // the text, then the reports
		if len(rest) == 0 {
			return nil, nil
		}
		if field, rest, err = cutString(rest); err != nil {
			return nil, err
		}
	}
	return field, nil
}

// cutString splits a length-encoded string off p.
func cutString(p []byte) (text, rest []byte, err error) {
	size, n, err := packet.ReadLenenc(p)
	if err != nil {
		return nil, nil, err
	}
	if p = p[n:]; size > uint64(len(p)) {
		return nil, nil, fmt.Errorf("%w: a string of %d bytes has only %d", packet.ErrMalformed, size, len(p))
	}
	return p[:size:size], p[size:], nil
}

// payload returns the OK of a login. text is the proxy's own, because it proves the proxy's certificate.
func (w welcome) payload(status uint16, text string) []byte {
	if len(w.changes) > 0 {
		status |= packet.StatusStateChanged
	}
	p := binary.LittleEndian.AppendUint16([]byte{packet.HeadOK, 0, 0}, status)
	p = binary.LittleEndian.AppendUint16(p, w.warnings)
	if text != "" || len(w.changes) > 0 {
		p = append(packet.AppendLenenc(p, uint64(len(text))), text...)
	}
	if len(w.changes) > 0 {
		p = append(packet.AppendLenenc(p, uint64(len(w.changes))), w.changes...)
	}
	return p
}

// finishLogin answers an authenticated login or COM_CHANGE_USER as the session's server does.
func (s *session) finishLogin(ctx context.Context, seq byte) error {
	if err := s.connectEarly(ctx); err != nil {
		return errors.Join(err, s.sendError(seq, err))
	}
	var w welcome
	if b := s.backend; b != nil {
		w, b.welcome = b.welcome, welcome{}
	}
	if s.caps&packet.CapSessionTrack == 0 {
		w.changes = nil
	}
	status := s.status
	if s.belief.quoting { // keepQuoting counts on this rule, also if a later version of the connector reads the OK
		status = status&^packet.StatusNoBackslashEscapes | s.greeted&packet.StatusNoBackslashEscapes
	}
	if err := s.client.write(packet.AppendPacket(nil, seq+1, w.payload(status, s.certificateProof))); err != nil {
		return fmt.Errorf("send OK: %w", err)
	}
	return nil
}

// connectEarly connects a session that begins, so that the server decides its flags, and whether its
// database may be used. It returns only a server's refusal. If no server is available, the session
// keeps the presumed flags.
func (s *session) connectEarly(ctx context.Context) *packet.Error {
	s.start.told = false
	defer func() { s.start.told = true }()
	group, ok := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup)
	if !ok {
		return nil
	}
	s.group = group
	primary, open, known := group.Gate.Current()
	if !open || !known {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.srv.cfg.Handshake/2) // a queue for a dead server must not outlast the login
	defer cancel()
	ctx, stop := s.whileNamed(ctx, primary, true)
	defer stop()
	_, err := s.connection(ctx, primary)
	var e *packet.Error
	if errors.As(err, &e) && !worthWaiting(e) {
		return e
	}
	if err != nil {
		s.log.Debug("cannot connect at login", "host_group", group.Name, "error", err)
	}
	return nil
}
