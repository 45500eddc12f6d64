package reload

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"time"

	"github.com/zerokeeper/zero/transport/clip"
)

// The kinds of messages.
const (
	sayReload = "reload" // to the control socket, answered by sayDone or sayFailed
	sayWatch  = "watch"  // to the control socket, answered by sayHolder; the connection ends with the holder's time
	sayStop   = "stop"   // after sayWatch
	sayHolder = "holder"
	sayDone   = "done"
	sayFailed = "failed"

	sayReady   = "ready"
	sayRecord  = "record" // before sayGo, to a successor whose sayReady has Imports
	sayGo      = "go"
	sayServing = "serving"
	saySettled = "settled"
)

const (
	maxMessage = 64 << 10
	// talkTimeout bounds a write, and the wait for a caller's first message.
	talkTimeout = 5 * time.Second
)

type message struct {
	Say  string `json:"say"`
	Text string `json:"text,omitempty"`
	PID  int    `json:"pid,omitempty"`
	// Imports: the successor knows sayRecord. An earlier release would take any word for sayGo.
	Imports bool `json:"imports,omitempty"`
}

// peer is a connection to another process.
type peer struct {
	net.Conn
	in *bufio.Reader
}

func newPeer(c net.Conn) *peer { return &peer{c, bufio.NewReaderSize(c, maxMessage)} }

func (p *peer) send(m message) error {
	m.Text = clip.Head(m.Text, maxMessage/8)
	if err := p.SetWriteDeadline(time.Now().Add(talkTimeout)); err != nil {
		return err
	}
	return json.NewEncoder(p).Encode(m)
}

// receive waits for a message. Without a limit, the wait ends when either side closes.
func (p *peer) receive(limit time.Duration) (m message, err error) {
	var deadline time.Time
	if limit > 0 {
		deadline = time.Now().Add(limit)
	}
	if err := p.SetReadDeadline(deadline); err != nil {
		return m, err
	}
	line, err := p.in.ReadSlice('\n')
	if err != nil {
		return m, err
	}
	if err := json.Unmarshal(line, &m); err != nil {
		return m, fmt.Errorf("read a message of a reload: %w", err)
	}
	return m, nil
}
