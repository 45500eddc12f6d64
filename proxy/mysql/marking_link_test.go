package mysql

import (
	"bytes"
	"net"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// linkFault acts on the next command that contains a text.
type linkFault struct {
	text string
	kind linkFaultKind
	do   func() // may be nil
}

type linkFaultKind int

const (
	dropCommand   linkFaultKind = iota // do runs, and the connection breaks before the server has the command
	dropAnswer                         // the server answers, do runs, and the connection breaks
	lateCommand                        // the proxy's side breaks, do runs, and then the server gets the command
	delayCommand                       // do runs, and the server gets the command
	refuseCommand                      // the server gets a statement that fails in its place
	refuseUnseen                       // likewise; it also gets all that was sent along, every answer is lost, and the connection breaks
)

var pipelined = regexp.MustCompile(regexp.QuoteMeta(checkText) + "|SET autocommit=0$|START TRANSACTION$|NO RELEASE$|" + markText)

// faultyLink is a relay in front of a server, which plays a list of faults in order.
type faultyLink struct {
	addr   string
	mu     sync.Mutex
	faults []linkFault
}

func newFaultyLink(t *testing.T, target string) *faultyLink {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &faultyLink{addr: ln.Addr().String()}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			in, err := ln.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { l.serve(in, target) })
		}
	})
	t.Cleanup(func() {
		ln.Close()
		wg.Wait()
	})
	return l
}

// play replaces the faults, and returns how many of the former ones have not happened.
func (l *faultyLink) play(faults ...linkFault) (left int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	left, l.faults = len(l.faults), faults
	return left
}

func (l *faultyLink) faultFor(command []byte) linkFault {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := linkFault{kind: delayCommand}
	if len(l.faults) > 0 && bytes.Contains(command, []byte(l.faults[0].text)) {
		f, l.faults = l.faults[0], l.faults[1:]
	}
	if f.do == nil {
		f.do = func() {}
	}
	return f
}

func (l *faultyLink) serve(in net.Conn, target string) {
	defer in.Close()
	out, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	var muted, checking, unseen atomic.Bool
	checked := make(chan struct{}, 1)
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		for buf := make([]byte, 1<<16); ; {
			n, err := out.Read(buf)
			if muted.Load() {
				return
			}
			answersCheck := checking.Swap(false) // before the write, after which the proxy may send a check
			if unseen.Load() {
				n = 0
			}
			if _, werr := in.Write(buf[:n]); err != nil || werr != nil {
				in.Close()
				return
			}
			if answersCheck {
				checked <- struct{}{}
			}
		}
	}()
	defer func() {
		out.Close()
		<-answered
	}()
	from := link.New(in, 1<<10)
	for !muted.Load() {
		command, seq, err := from.ReadPayload(packet.MaxPayload)
		if err != nil {
			return
		}
		f := l.faultFor(command)
		if f.kind == refuseUnseen {
			unseen.Store(true)
			f.kind = refuseCommand
		}
		if f.kind == refuseCommand {
			command, f.kind = append(command, " no SQL, NO RELEASE"...), delayCommand
		}
		if unseen.Load() && len(from.Unread()) == 0 {
			f.kind = dropAnswer
		}
		if f.kind != delayCommand {
			muted.Store(true)
			_ = in.(*net.TCPConn).SetLinger(0) // a broken link is no orderly close
		}
		if f.kind == lateCommand {
			in.Close()
		}
		if f.kind != dropAnswer {
			f.do()
		}
		if f.kind == dropCommand {
			return
		}
		// The proxy sends its next command directly behind these, and that command's fault must spare this answer.
		check := pipelined.Match(command)
		checking.Store(check)
		if _, err := out.Write(packet.AppendPacket(nil, seq, command)); err != nil {
			return
		}
		if f.kind != delayCommand {
			<-answered
		} else if check {
			select {
			case <-checked:
			case <-answered:
			}
		}
		if f.kind == dropAnswer {
			f.do()
		}
	}
}
