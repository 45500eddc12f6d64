package clone

import (
	"bytes"
	"context"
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
	"github.com/zerokeeper/zero/jepsen/testkit"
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
	raw := newBatchConn(conn)
	ctx, fail := context.WithCancelCause(ctx)
	return &sender{ctx: ctx, fail: fail, link: &link{conn: raw, raw: raw}, rate: 4 << 20, total: new(atomic.Int64)}
}

func (s *sender) sendBytes(blocks ...[]byte) error {
	return s.send(func(w io.Writer) error {
		_, err := (*net.Buffers)(&blocks).WriteTo(w)
		return err
	})
}

func encode(t testing.TB, data []byte) []byte {
	var stream bytes.Buffer
	s := newSender(t.Context(), tape{data: &stream})
	err := s.sendBytes(data)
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
		data, began := testkit.RandomBytes(t.Name(), 4<<20), time.Now()
		got, err := decode(encode(t, data))
		if took := time.Since(began); err != nil || !bytes.Equal(got, data) || took < 800*time.Millisecond || took > time.Second {
			t.Fatalf("a second's data took %v: %v", took, err)
		}
	})
}

// slowTape is a link with a speed.
type slowTape struct {
	tape
	rate int64
}

func (c slowTape) Write(p []byte) (int, error) {
	<-time.After(timeFor(len(p), c.rate))
	return c.tape.Write(p)
}

func TestCompressesOnlyInSpareTime(t *testing.T) {
	const fast, slow, block = 1 << 40, 16 << 10, 4 << 10
	data := make([]byte, 3*queued*block)
	for name, c := range map[string]struct {
		rate, yielded, link int64
		compressed          bool
	}{"fast": {fast, 0, fast, false}, "throttled": {slow, 0, fast, true}, "a slow link": {fast, 0, slow, true}, "a busy server": {fast, fast - slow, fast, false}} {
		synctest.Test(t, func(t *testing.T) {
			var stream bytes.Buffer
			s, began := newSender(t.Context(), slowTape{tape{data: &stream}, c.link}), time.Now()
			s.rate = c.rate
			s.yielded.Store(c.yielded)
			err := s.sendBytes(slices.Collect(slices.Chunk(data, block))...)
			must(t, errors.Join(err, s.link.sendJSON(kindEnd, s.sum)))
			got, err := decode(stream.Bytes())
			if took := time.Since(began); err != nil || !bytes.Equal(got, data) || stream.Len() < len(data)/2 != c.compressed || took > 20*time.Second != (c.rate-c.yielded == slow) {
				t.Errorf("%s: %d bytes in %v: %v", name, stream.Len(), took, err)
			}
		})
	}
}

func TestYields(t *testing.T) {
	before := mysql.Activity{At: time.Now()}
	for name, c := range map[string]struct {
		processor  time.Duration
		redo, want int64
	}{"spare cores": {time.Second, 0, 0}, "reads": {4 * time.Second, 0, 85}, "writes": {4 * time.Second, 5, 70}, "much redo": {4 * time.Second, 40, 0}} {
		now := mysql.Activity{At: before.At.Add(time.Second), Processor: c.processor, Redo: c.redo}
		if got := yielded(100, before, now, 8); got != c.want || yielded(100, mysql.Activity{}, now, 8)+yielded(100, now, mysql.Activity{}, 8) != 0 {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestStalledRecipientDoesNotHoldLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		s, began := newSender(t.Context(), near), time.Now()
		s.Hurry()
		go s.sendBytes([]byte("rows"))
		if err := s.watch(); err == nil || time.Since(began) > 2*lockedLimit {
			t.Fatalf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestSpooledBackupOutlastsAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSender(t.Context(), slowTape{tape{data: new(bytes.Buffer)}, 1})
		s.Hurry()
		s.Spooling(true)
		go func() { s.fail(s.sendBytes([]byte("rows"))) }()
		must(t, s.watch())
	})
}

func TestUrgentCloneYieldsOnlyToABusyServer(t *testing.T) {
	for _, yielded := range []int64{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			s, began := newSender(t.Context(), tape{data: new(bytes.Buffer)}), time.Now()
			s.urgent = true
			s.yielded.Store(yielded)
			must(t, s.sendBytes(make([]byte, 2<<20)))
			if time.Since(began) > 0 != (yielded > 0) {
				t.Errorf("yielding %d, it took %s", yielded, time.Since(began))
			}
		})
	}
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
	if _, err := (Config{}).dial(ctx, listener.Addr().String(), func() (string, error) { return "token", nil }); !errors.Is(err, errToken) {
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
