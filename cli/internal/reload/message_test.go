package reload

import (
	"bytes"
	"net"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// loop is a connection that reads what was written to it, and then ends.
type loop struct {
	net.Conn
	data bytes.Buffer
}

func (l *loop) Read(p []byte) (int, error)       { return l.data.Read(p) }
func (l *loop) Write(p []byte) (int, error)      { return l.data.Write(p) }
func (l *loop) SetReadDeadline(time.Time) error  { return nil }
func (l *loop) SetWriteDeadline(time.Time) error { return nil }

func peerWith(text string) *peer {
	l := new(loop)
	l.data.WriteString(text)
	return newPeer(l)
}

// FuzzReceive checks that any input gives a message or an error, and that any text can be sent as a failure's reason.
func FuzzReceive(f *testing.F) {
	for _, seed := range []string{
		`{"say":"done","pid":7}` + "\n", `{"say":"go","later":[1]}` + "\n", `{"say":"go"}`, `{"pid":1e99}` + "\n", "null\n", "\xff\n",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if m, err := peerWith(text).receive(0); err == nil && !strings.Contains(text, "\n") {
			t.Fatalf("an unfinished line gives %+v", m)
		}
		p, sent := peerWith(""), message{Say: sayFailed, Text: text, PID: len(text)}
		if err := p.send(sent); err != nil {
			t.Fatal(err)
		}
		got, err := p.receive(0)
		if exact := utf8.ValidString(text) && len(text) <= maxMessage/8; err != nil || got.Say != sent.Say || got.PID != sent.PID || exact && got != sent {
			t.Fatalf("sent %+v, received %+v, %v", sent, got, err)
		}
	})
}

func TestMessagesAreBounded(t *testing.T) {
	if _, err := peerWith(`{"text":"` + strings.Repeat("a", maxMessage) + "\"}\n").receive(0); err == nil {
		t.Error("a line above the limit is accepted")
	}
	p := peerWith("")
	if err := p.send(message{Say: sayFailed, Text: strings.Repeat("\x00", maxMessage)}); err != nil { // JSON needs six bytes for each
		t.Fatal(err)
	}
	if m, err := p.receive(0); err != nil || m.Say != sayFailed {
		t.Errorf("a long reason arrives as %q, %v", m.Say, err)
	}
}
