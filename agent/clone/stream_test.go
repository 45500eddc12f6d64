package clone

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// tape is a connection that reads what was written.
type tape struct {
	net.Conn
	data *bytes.Buffer
}

func (c tape) Read(p []byte) (int, error)     { return c.data.Read(p) }
func (c tape) Write(p []byte) (int, error)    { return c.data.Write(p) }
func (tape) SetReadDeadline(time.Time) error  { return nil }
func (tape) SetWriteDeadline(time.Time) error { return nil }

func newSender(ctx context.Context, conn net.Conn) *sender {
	return &sender{ctx: ctx, link: &link{conn: conn}, rate: 4 << 20, total: new(atomic.Int64)}
}

func encode(t testing.TB, data []byte) []byte {
	var stream bytes.Buffer
	s := newSender(t.Context(), tape{data: &stream})
	_, err := s.Write(data)
	must(t, errors.Join(err, s.link.send(kindWait, nil), s.link.sendJSON(kindEnd, s.sum)))
	return stream.Bytes()
}

func decode(stream []byte) ([]byte, error) {
	return io.ReadAll(&receiver{link: &link{conn: tape{data: bytes.NewBuffer(stream)}}, progress: func(int64) {}})
}

func TestTruncatedOrFlipped(t *testing.T) {
	data := bytes.Repeat([]byte("a row of a table "), 20)
	stream := encode(t, data)
	for i := range stream {
		if _, err := decode(stream[:i]); err == nil {
			t.Errorf("%d of %d bytes pass", i, len(stream))
		}
		flipped := slices.Clone(stream)
		flipped[i] ^= 1
		if got, err := decode(flipped); err == nil && !bytes.Equal(got, data) {
			t.Errorf("a flip in byte %d passes", i)
		}
	}
}

func FuzzReceiver(f *testing.F) {
	f.Add(encode(f, []byte("some rows")))
	f.Fuzz(func(t *testing.T, stream []byte) {
		_, _ = decode(stream)
		if got, err := decode(encode(t, stream)); err != nil || !bytes.Equal(got, stream) {
			t.Fatalf("got %q, %v", got, err)
		}
	})
}

func TestThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data, began := make([]byte, 4<<20), time.Now()
		rand.Read(data)
		got, err := decode(encode(t, data))
		if took := time.Since(began); err != nil || !bytes.Equal(got, data) || took < 800*time.Millisecond || took > time.Second {
			t.Fatalf("a second's data took %v: %v", took, err)
		}
	})
}

func TestStalledRecipientDoesNotHoldLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		s, began := newSender(t.Context(), near), time.Now()
		s.Hurry()
		go s.Write([]byte("rows"))
		if err := s.watch(); err == nil || time.Since(began) > 2*lockedLimit {
			t.Fatalf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestDonorMustKnowTheToken(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	config, err := anonymousTLS()
	must(t, err)
	var echo sync.WaitGroup
	defer echo.Wait()
	defer listener.Close()
	echo.Go(func() {
		if raw, err := listener.Accept(); err == nil {
			defer raw.Close()
			_, _ = io.CopyN(io.Discard, raw, int64(len(Prefix)))
			conn := tls.Server(raw, config)
			_, _ = io.Copy(conn, conn)
		}
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if _, err := dial(ctx, listener.Addr().String(), func() (string, error) { return "token", nil }); !errors.Is(err, errToken) {
		t.Fatalf("a donor that echoes the proof: %v", err)
	}
}

func TestOfferFits(t *testing.T) {
	mine := mysql.Layout{Version: mysql.Version{Flavor: mysql.MariaDB, Major: 10, Minor: 11, Patch: 14}, Format: map[string]string{"innodb_page_size": "16384"}}
	for _, c := range []struct {
		version, page string
		fits          bool
	}{{"10.11.6-MariaDB", "16384", true}, {"10.11.14-MariaDB", "4096", false}, {"11.8.2-MariaDB", "16384", false}, {"9.7.4", "16384", false}} {
		v, err := mysql.ParseVersion(c.version)
		must(t, err)
		if err := (offer{Version: v, Format: map[string]string{"innodb_page_size": c.page}}).fits(mine); (err == nil) != c.fits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestBadRequests(t *testing.T) {
	r, err := Open(Config{StateDir: t.TempDir()})
	must(t, err)
	for _, req := range []Request{{ID: "two\nlines"}, {Donor: "db1"}, {Donor: ":3306"}, {Donor: "db1:0"}, {Donor: "db1:65536"}} {
		if _, err := r.Start(t.Context(), req); !errors.Is(err, ErrBadRequest) {
			t.Errorf("%+v: %v", req, err)
		}
	}
	if _, err := r.Wait(t.Context(), "x"); !errors.Is(err, ErrUnknown) || !errors.Is(r.Cancel(""), ErrUnknown) {
		t.Errorf("without a clone: %v", err)
	}
}
