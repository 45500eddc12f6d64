package state

import (
	"bytes"
	"encoding/binary"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// script is a server connection that gives prepared answers, and then ends. It records the queries.
type script struct {
	net.Conn
	answers bytes.Buffer
	queries []string
}

func (c *script) Read(p []byte) (int, error)       { return c.answers.Read(p) }
func (c *script) SetReadDeadline(time.Time) error  { return nil }
func (c *script) SetWriteDeadline(time.Time) error { return nil }

func (c *script) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		end := packet.HeaderSize + int(binary.LittleEndian.Uint32(rest)&packet.MaxPayload)
		if payload := rest[packet.HeaderSize:end]; payload[0] == packet.ComQuery {
			c.queries = append(c.queries, string(payload[1:]))
		}
		rest = rest[end:]
	}
	return len(p), nil
}

// server returns a connection to a MariaDB server that gives these answers.
func server(answers ...[]byte) (*backend.Conn, *script) {
	c := new(script)
	c.answers.Write(slices.Concat(answers...))
	return &backend.Conn{Link: link.Link{Net: c}, MariaDB: true, Caps: packet.CapDeprecateEOF, Status: packet.StatusAutocommit}, c
}

var (
	okAnswer = packet.AppendPacket(nil, 1, packet.AppendOK(nil, packet.StatusAutocommit))
	refusal  = packet.AppendPacket(nil, 1, packet.AppendERR(nil, packet.Errorf(1227, "42000", "Access denied")))
)

// rowAnswer is a result set of one row. Its columns are of type BIGINT.
func rowAnswer(values ...string) []byte {
	out := packet.AppendPacket(nil, 1, []byte{byte(len(values))})
	var row []byte
	for _, value := range values {
		out = packet.AppendPacket(out, 2, []byte("\x03def\x00\x00\x00\x01x\x00\x0c\x3f\x00\x01\x00\x00\x00\x08\x81\x00\x00\x00\x00"))
		row = append(packet.AppendLenenc(row, uint64(len(value))), value...)
	}
	return packet.AppendPacket(packet.AppendPacket(out, 3, row), 4, []byte{packet.HeadEOF, 0, 0, 2, 0, 0, 0})
}

// after returns the state of a session whose statements have all succeeded.
func after(texts ...string) *State {
	s := New(Config{MaxBytes: 1 << 10, Log: hclog.NewNullLogger()})
	s.RecordLogin("shop", 45)
	b, _ := server()
	s.Attach(b)
	for _, text := range texts {
		x, status := statement(&s, text), s.Status()
		switch text {
		case "BEGIN":
			status |= packet.StatusInTrans
		case "COMMIT":
			status &^= packet.StatusInTrans
		}
		s.Recorder(b).RecordResult(x, packet.OK{Status: status}, true)
		s.Recorder(b).RecordAnswer(x)
	}
	return &s
}

func statement(s *State, text string) *Statement {
	cmd := &frontend.Command{Data: append([]byte{packet.ComQuery}, text...), Complete: true}
	return &Statement{Cmd: cmd, Info: s.Mode().Classify(cmd.Body(), false, nil)}
}

// wantPart fails unless got contains want. An empty want stands for an empty got.
func wantPart(t *testing.T, what, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}
