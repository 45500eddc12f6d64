package stream

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"net"
	"testing"
)

func TestBothEndsProveTheKey(t *testing.T) {
	accepted := make(chan error)
	address := listen(t, func(tcp *net.TCPConn) {
		_, err := Accept(Socket(tcp), func(hello []byte) ([]byte, error) { return hello, nil })
		accepted <- err
	})
	for theirs, ours := range map[string]string{"right": "wrong", "": ""} {
		if _, err := Dial(t.Context(), address, nil, []byte(theirs), []byte(ours)); <-accepted == nil || !errors.Is(err, ErrKey) {
			t.Errorf("the keys %q and %q gave %v", theirs, ours, err)
		}
	}
	conn, answer := connect(t, address), make([]byte, nonceSize+sha256.Size)
	conn.Write([]byte(Magic + string(nonce()) + "\x01\x00k"))
	must(io.ReadFull(conn, answer))
	conn.Write(answer[nonceSize:])
	if err := <-accepted; !errors.Is(err, ErrKey) {
		t.Errorf("the acceptor's own proof gave %v", err)
	}
}

// scripted returns a connection that reads input and drops its output.
func scripted(input []byte) *Conn {
	near, far := net.Pipe()
	go io.Copy(io.Discard, far)
	sock := &socket{Conn: near}
	return &Conn{sock: sock, top: sock, sealable: true, r: bufio.NewReaderSize(bytes.NewReader(input), readAhead)}
}

const (
	firstOpen   = "\x02\x04\x00\x00\x01\x00\x00\x00" + "\x01\x00hf"
	firstData   = "\x06\x01\x00\x00\x01\x00\x00\x00" + "d"
	firstFin    = "\x07\x00\x00\x00\x01\x00\x00\x00"
	firstFlight = "\x0b\x01\x00\x00\x01\x00\x00\x00\x01" + "\x0c\x01\x00\x00\x01\x00\x00\x00" + "\x16"
	firstSealed = "\x0d\x00\x00\x00\x01\x00\x00\x00"
)

// serveBytes returns all that the handler got, and the errors of the handler and the server.
func serveBytes(t *testing.T, input []byte) (got string, err error) {
	served := new(Server).Serve(t.Context(), scripted(input), func(s *Stream, header, first []byte) {
		var data []byte
		s.onSeal = s.takeSeal
		defer func() { s.CloseWrite(); s.release() }()
		data, err = io.ReadAll(s)
		got += string(header) + string(first) + string(data)
	})
	return got, errors.Join(err, served)
}

func TestChunkLayout(t *testing.T) {
	for rest, want := range map[string]error{
		firstFin:                           nil,
		"":                                 io.ErrUnexpectedEOF,
		firstData[:headSize]:               io.ErrUnexpectedEOF,
		firstFlight + firstFin:             nil,
		firstSealed:                        ErrProtocol,
		firstFlight + firstSealed:          ErrProtocol,
		firstOpen:                          ErrProtocol,
		"\x06\xff\xff\xff\x01\x00\x00\x00": ErrProtocol,
		firstFin + "\x02\x02\x00\x00\x02\x00\x00\x00\x00\x00" + firstData: ErrProtocol, // data of stream 1 during stream 2
	} {
		if got, err := serveBytes(t, []byte(firstOpen+firstData+rest)); got != "hfd" || !errors.Is(err, want) {
			t.Errorf("%q: got %q, %v; want %v", rest, got, err, want)
		}
	}
}

func FuzzServe(f *testing.F) {
	f.Add([]byte(firstOpen + firstData + firstFin))
	f.Add([]byte(firstOpen + firstFlight + firstData + firstSealed))
	f.Add(append([]byte("\x09\x14\x00\x00\x01\x00\x00\x00"), make([]byte, 20)...))
	f.Add(append([]byte(Magic), make([]byte, 50)...))
	f.Fuzz(func(t *testing.T, input []byte) {
		if got, _ := serveBytes(t, input); len(got) > len(input) {
			t.Errorf("%d bytes became %d", len(input), len(got))
		}
		c := scripted(input)
		defer c.Close()
		if c.challenge(func([]byte) ([]byte, error) { return testKey, nil }) == nil {
			t.Error("the handshake passed without the key")
		}
	})
}
