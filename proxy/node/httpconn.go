package node

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	maxAnswerHead  = 256 << 10 // bytes
	maxIdleStreams = 64        // of one pool
	// sharedIdle is short, because a target that closes first can lose a request, and some close after two seconds.
	sharedIdle = time.Second
	// retireTime is how long a target may take to read the last bytes of a stream and to close it.
	retireTime = time.Minute
)

var errMalformedAnswer = errors.New("the target's answer is no valid HTTP")

// httpConn is a stream that carries one HTTP/1 exchange after another.
type httpConn struct {
	stream *httpStream
	ahead  []byte // goes to in before the stream's further bytes
	in     *bufio.Reader
	out    *bufio.Writer
	next   chan error  // the result of expect
	expiry *time.Timer // while idle
}

func newHTTPConn(s *httpStream) *httpConn {
	c := &httpConn{stream: s, out: bufio.NewWriter(s), next: make(chan error, 1)}
	c.in = bufio.NewReader(c)
	return c
}

// Read feeds c.in.
func (c *httpConn) Read(b []byte) (int, error) {
	if len(c.ahead) == 0 {
		return c.stream.Read(b)
	}
	n := copy(b, c.ahead)
	c.ahead = c.ahead[n:]
	return n, nil
}

// expect waits in the background for the target's next byte or its end. Only a receiver from c.next may read again.
func (c *httpConn) expect() {
	go func() {
		_, err := c.in.Peek(1)
		if err != nil && err != io.EOF {
			c.stream.Close() // an upload must not continue into a reset stream
		}
		c.next <- err
	}()
}

// retire ends a stream whose requests were whole. A reset would drop the bytes that the target has not read yet.
func (c *httpConn) retire() {
	go func() {
		defer c.stream.Close()
		defer time.AfterFunc(retireTime, func() { c.stream.Close() }).Stop()
		if c.stream.CloseWrite() == nil && <-c.next == nil {
			_, _ = io.Copy(io.Discard, c.in) // nobody has asked for these bytes
		}
	}()
}

// readAnswer reads the head of an answer. Unlike [http.ReadResponse] alone, it removes the spaces before a field's colon
// (RFC 9112, 5.1), and it keeps a Connection field that says close, because that field may name others.
func (c *httpConn) readAnswer(req *http.Request) (*http.Response, error) {
	head, connection, err := repairHead(c.in)
	if err != nil {
		return nil, err
	}
	rest, _ := c.in.Peek(c.in.Buffered())
	c.ahead = append(append(head, rest...), c.ahead...)
	c.in.Reset(c)
	resp, err := http.ReadResponse(c.in, req)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %.200s", errMalformedAnswer, err.Error())
	case resp.StatusCode < http.StatusContinue:
		return nil, fmt.Errorf("%w: the status is %d", errMalformedAnswer, resp.StatusCode)
	case resp.Header["Connection"] == nil && connection != nil:
		resp.Header["Connection"] = connection
	}
	return resp, nil
}

// repairHead returns a head up to its empty line, and the values of its Connection fields.
func repairHead(in *bufio.Reader) (head []byte, connection []string, err error) {
	head = make([]byte, 0, in.Buffered())
	for start, inConnection := 0, false; ; start = len(head) {
		for err = bufio.ErrBufferFull; err == bufio.ErrBufferFull && len(head) <= maxAnswerHead; {
			var part []byte
			part, err = in.ReadSlice('\n')
			head = append(head, part...)
		}
		line := head[start:]
		switch {
		case len(head) > maxAnswerHead:
			return nil, nil, fmt.Errorf("%w: its head exceeds %d KiB", errMalformedAnswer, maxAnswerHead>>10)
		case err == io.EOF:
			return nil, nil, fmt.Errorf("%w: it ends inside its head", errMalformedAnswer)
		case err != nil:
			return nil, nil, err
		case start == 0 && !bytes.HasPrefix(line, []byte("HTTP/")):
			return nil, nil, fmt.Errorf("%w: it begins with %.40q", errMalformedAnswer, line)
		case string(line) == "\r\n" || string(line) == "\n":
			return head, connection, nil
		}
		value := line
		if colon := bytes.IndexByte(line, ':'); start > 0 && colon > 0 && line[0] != ' ' && line[0] != '\t' { // else it continues a field
			name := bytes.TrimRight(line[:colon], " \t")
			inConnection = bytes.EqualFold(name, []byte("Connection"))
			head = append(head[:start+len(name)], line[colon:]...)
			value = head[start+len(name)+1:]
		}
		if inConnection {
			connection = append(connection, string(bytes.TrimSpace(value)))
		}
	}
}

// httpPool keeps a transfer's streams between HTTP/1 requests.
type httpPool struct {
	dial    func(context.Context) (*httpStream, error)
	idleFor time.Duration

	mu     sync.Mutex
	idle   []*httpConn
	closed bool
}

// take returns the stream that was used last, or a new one. The stream expects its answer.
func (p *httpPool) take(ctx context.Context) (c *httpConn, reused bool, err error) {
	for c = p.pop(); c != nil; c = p.pop() {
		if len(c.next) == 0 {
			return c, true, nil
		}
		c.retire() // the target has closed, or has spoken out of turn
	}
	s, err := p.dial(ctx)
	if err != nil {
		return nil, false, err
	}
	c = newHTTPConn(s)
	c.expect()
	return c, false, nil
}

func (p *httpPool) pop() (c *httpConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		c, p.idle[last], p.idle = p.idle[last], nil, p.idle[:last]
		c.expiry.Stop()
	}
	return c
}

// put takes a stream that expects its next answer.
func (p *httpPool) put(c *httpConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.idle) >= maxIdleStreams {
		c.retire()
		return
	}
	p.idle = append(p.idle, c)
	c.expiry = time.AfterFunc(p.idleFor, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if i := slices.Index(p.idle, c); i >= 0 {
			p.idle = slices.Delete(p.idle, i, i+1)
			c.retire()
		}
	})
}

// close retires the idle streams, and those that come back later.
func (p *httpPool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.idle {
		c.expiry.Stop()
		c.retire()
	}
	p.idle, p.closed = nil, true
}
