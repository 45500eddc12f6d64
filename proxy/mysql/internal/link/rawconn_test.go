package link

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// A socket that prompt was given behaves as before: everything arrives, and the end, a deadline and closing are told.
func TestPrompt(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	dialed, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	near, far := Prompt(dialed), Prompt(accepted)
	defer near.Close()
	defer far.Close()
	if !Quiet(near) || Gone(near) {
		t.Error("an idle connection is not quiet")
	}
	long := bytes.Repeat([]byte("0123456789abcde"), 1<<20) // more than the kernel keeps: the writer has to wait
	written := make(chan error, 1)
	go func() {
		n, err := far.Write(long)
		if err == nil && n != len(long) {
			err = io.ErrShortWrite
		}
		written <- err
	}()
	got := make([]byte, len(long))
	if _, err := io.ReadFull(near, got); err != nil || !bytes.Equal(got, long) {
		t.Fatalf("what was written did not arrive: %v", err)
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	if err := near.SetReadDeadline(time.Now().Add(10 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if n, err := near.Read(got); n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %d bytes, %v", n, err)
	}
	if err := errors.Join(near.SetReadDeadline(time.Time{}), far.Close()); err != nil {
		t.Fatal(err)
	}
	if n, err := near.Read(got); n != 0 || err != io.EOF {
		t.Errorf("after the end: %d bytes, %v", n, err)
	}
	if !Gone(near) {
		t.Error("a connection that the peer has closed is not gone")
	}
	if err := near.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := near.Read(got); !errors.Is(err, net.ErrClosed) {
		t.Errorf("read after closing: %v", err)
	}
	if _, err := near.Write(got); !errors.Is(err, net.ErrClosed) {
		t.Errorf("write after closing: %v", err)
	}
}
