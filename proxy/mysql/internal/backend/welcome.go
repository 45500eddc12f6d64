package backend

import (
	"encoding/binary"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// Welcome is what the OK of a server's login carries besides the status.
type Welcome struct {
	Warnings uint16
	Changes  []byte // reports of the session trackers, such as the database and the character sets
}

func WelcomeOf(payload []byte) (Welcome, error) {
	ok, err := packet.ParseOK(payload)
	if err != nil {
		return Welcome{}, err
	}
	changes, err := changesOf(payload)
	return Welcome{ok.Warnings, changes}, err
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
		if field, rest, err = CutString(rest); err != nil {
			return nil, err
		}
	}
	return field, nil
}

// CutString splits a length-encoded string off p.
func CutString(p []byte) (text, rest []byte, err error) {
	size, n, err := packet.ReadLenenc(p)
	if err != nil {
		return nil, nil, err
	}
	if p = p[n:]; size > uint64(len(p)) {
		return nil, nil, fmt.Errorf("%w: a string of %d bytes has only %d", packet.ErrMalformed, size, len(p))
	}
	return p[:size:size], p[size:], nil
}

// Payload returns the OK of a login. text is the proxy's own, because it proves the proxy's certificate.
func (w Welcome) Payload(status uint16, text string) []byte {
	if len(w.Changes) > 0 {
		status |= packet.StatusStateChanged
	}
	p := binary.LittleEndian.AppendUint16([]byte{packet.HeadOK, 0, 0}, status)
	p = binary.LittleEndian.AppendUint16(p, w.Warnings)
	if text != "" || len(w.Changes) > 0 {
		p = append(packet.AppendLenenc(p, uint64(len(text))), text...)
	}
	if len(w.Changes) > 0 {
		p = append(packet.AppendLenenc(p, uint64(len(w.Changes))), w.Changes...)
	}
	return p
}
