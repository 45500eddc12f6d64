package simnet

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func is(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("%v, want %v", err, want)
	}
}

func connect(t *testing.T, address string) (l net.Listener, near, far net.Conn) {
	t.Helper()
	l, err := Listen(address)
	is(t, err, nil)
	near, err = Dial(t.Context(), l.Addr().String())
	is(t, err, nil)
	far, err = l.Accept()
	is(t, err, nil)
	t.Cleanup(func() { _, _, _ = l.Close(), near.Close(), far.Close() })
	return l, near, far
}

// The same steps run against the kernel, so that the network in memory cannot drift from it.
func TestLikeTCP(t *testing.T) {
	steps := func(t *testing.T) {
		l, near, far := connect(t, "127.0.0.1:0")
		if from := far.RemoteAddr().(*net.TCPAddr); from.String() != near.LocalAddr().String() || from.Port == 0 {
			t.Errorf("%v is seen as %v", near.LocalAddr(), from)
		}
		_, err := Listen(l.Addr().String())
		is(t, err, syscall.EADDRINUSE)

		is(t, far.SetDeadline(time.Now().Add(time.Millisecond)), nil)
		_, err = far.Read(make([]byte, 1))
		is(t, err, os.ErrDeadlineExceeded)
		is(t, far.SetDeadline(time.Time{}), nil)

		for _, ends := range [][2]net.Conn{{near, far}, {far, near}} {
			_, err = io.WriteString(ends[0], "hello")
			is(t, err, nil)
			is(t, ends[0].(interface{ CloseWrite() error }).CloseWrite(), nil)
			if got, err := io.ReadAll(ends[1]); string(got) != "hello" || err != nil {
				t.Fatalf("%q, %v", got, err)
			}
		}
		is(t, near.Close(), nil)
		is(t, near.Close(), net.ErrClosed)
		is(t, l.Close(), nil)
		_, err = l.Accept()
		is(t, err, net.ErrClosed)
	}
	t.Run("kernel", steps)
	Run(t, "memory", steps)
}

func TestListenAgain(t *testing.T) {
	Bubble(t, func(t *testing.T) {
		const address = "192.0.2.1:3306"
		l, _, _ := connect(t, address)
		unaccepted, err := Dial(t.Context(), address)
		is(t, err, nil)
		is(t, l.Close(), nil)
		_, err = unaccepted.Read(make([]byte, 1))
		is(t, err, syscall.ECONNRESET)
		_, err = Dial(t.Context(), address)
		is(t, err, syscall.ECONNREFUSED)
		connect(t, address)
	})
}

func TestDelayAndFullBuffer(t *testing.T) {
	Bubble(t, func(t *testing.T) {
		_, near, far := connect(t, ":0")
		SetDelay(time.Hour)
		is(t, near.SetDeadline(time.Now().Add(time.Second)), nil)
		_, err := near.Write(make([]byte, maxInFlight))
		is(t, err, nil)
		_, err = near.Write([]byte{1})
		is(t, err, os.ErrDeadlineExceeded)
		if _, err = far.Read(make([]byte, 1)); err != nil || time.Since(bubbleStart) != time.Hour {
			t.Errorf("%v after %v", err, time.Since(bubbleStart))
		}
	})
}

func TestCloseWakesEveryReader(t *testing.T) {
	Bubble(t, func(t *testing.T) {
		_, near, _ := connect(t, ":0")
		var readers sync.WaitGroup
		for range 3 {
			readers.Go(func() {
				if _, err := near.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		is(t, near.Close(), nil)
		readers.Wait()
	})
}
