package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/wire"
)

// frameEcho reads a frame and the bytes up to the half-close, and then reports both. It refuses an empty token.
func frameEcho(t *testing.T) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			header, payload, _ := wire.ReadFrame(c, nil)
			if q, _ := wire.DecodeTrafficRequest(payload); header.Op == wire.OpTraffic && len(q.Token) > 0 {
				data, _ := io.ReadAll(c)
				fmt.Fprintf(c, "%s %s %s %s", q.Service, q.Field, q.Token, data)
			}
			c.Close()
		}
	}()
	return ln.Addr().String()
}

func TestDialRelaysTheStandardStreams(t *testing.T) {
	proxy := frameEcho(t)
	_, port, _ := net.SplitHostPort(proxy)
	args := []string{"service", "dial", "web", "--field", "admin", "--proxy", "127.0.0.2:" + port + "," + proxy}
	got := run{stdin: "hello"}.do(append(args, "--token-ref", "${file:"+writeFile(t, "\ufeffsecret\r\n")+"}")...)
	if got != (outcome{out: "web admin secret hello"}) {
		t.Errorf("%+v", got)
	}
	if got := (run{}).do(args...); got.code != ExitFailed || !strings.Contains(got.err, "without an answer") {
		t.Errorf("a refusal: %+v", got)
	}
}

func TestDialListensAndRereadsTheToken(t *testing.T) {
	file := writeFile(t, "old")
	args := []string{"service", "dial", "web", "-ojson", "--proxy", frameEcho(t), "--token-ref", "${file:" + file + "}", "--listen", "127.0.0.1:0"}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	printed, out := io.Pipe()
	exit := make(chan int, 1)
	go func() {
		defer out.Close()
		exit <- Main(ctx, args, Streams{Out: out, Err: io.Discard, LookupEnv: func(string) (string, bool) { return "", false }}, Dependencies{})
	}()
	var answer struct{ Listen string }
	if err := json.NewDecoder(printed).Decode(&answer); err != nil {
		t.Fatal(err)
	}
	for _, token := range []string{"old", "new"} {
		written := os.WriteFile(file, []byte(token), 0o600)
		c, err := net.Dial("tcp", answer.Listen)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, err = io.WriteString(c, "hello")
		if err := errors.Join(written, err, c.(*net.TCPConn).CloseWrite(), c.SetDeadline(time.Now().Add(time.Minute))); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(c); err != nil || string(got) != "web  "+token+" hello" {
			t.Errorf("%q, %v", got, err)
		}
	}
	interrupt()
	if code := <-exit; code != ExitOK {
		t.Errorf("exit %d", code)
	}
}

func TestDialSkipsAFrozenProxy(t *testing.T) {
	t.Parallel()
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	defer time.AfterFunc(30*time.Second, func() { frozen.Close() }).Stop()
	got := run{stdin: "hello"}.do("service", "dial", "web", "--proxy", frozen.Addr().String()+","+frameEcho(t),
		"--token-ref", "${file:"+writeFile(t, "secret")+"}")
	if got != (outcome{out: "web  secret hello"}) {
		t.Errorf("%+v", got)
	}
}
