package mysql

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// suiteRelay stands between mariadb-test and the proxy, and lets the pool take a session's connection before each command.
type suiteRelay struct {
	*rivalry
	t      *testing.T
	damage func(*session) // of the negative control; may be nil

	mu              sync.Mutex
	commands, taken int
	kept            map[string]int // by reason
	applied         bool           // the replica has all writes
	stopped         error          // why the replica follows no longer
}

const (
	// After so many commands a file is in a loop that fills tables, and only each sparseStep-th command loses its connection.
	denseCommands, sparseStep = 3000, 50
	// rivalStep is how many connections are taken for each that a rival client gets, and leaves with other settings.
	rivalStep     = 10
	rivalSettings = "SET NAMES koi8r, sql_mode='ANSI', time_zone='+09:00', div_precision_increment=1, last_insert_id=99, @a='rival', @b=99"
)

var (
	beginsWithSelect = regexp.MustCompile(`(?i)^[\s(]*(SELECT|WITH)\b`)
	// After a statement that uses a table, no client can ask for earlier warnings, so the grace may end before it.
	usesTable = regexp.MustCompile(`(?is)^\s*(INSERT|UPDATE|DELETE|(CREATE|ALTER|DROP) TABLE|SELECT.*\bFROM t\d)\b`)
	asksBack  = regexp.MustCompile(`(?i)FOUND_ROWS|ROW_COUNT|warning_count|error_count`)
)

// listen returns the relay's address. stop waits until the clients' connections have ended.
func (r *suiteRelay) listen() (address string, stop func()) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		r.t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			proxy, err := net.DialTimeout("tcp", r.addr, time.Minute)
			if err != nil {
				r.t.Error(err, client.Close())
				continue
			}
			wg.Go(func() {
				defer client.Close()
				_, _ = io.Copy(client, proxy) // mariadb-test reports a broken connection
			})
			wg.Go(func() {
				defer proxy.Close()
				r.forward(bufio.NewReader(client), proxy)
			})
		}
	})
	return ln.Addr().String(), func() { ln.Close(); wg.Wait() }
}

// forward passes a client's packets on, until either side closes.
func (r *suiteRelay) forward(client *bufio.Reader, proxy net.Conn) {
	var previous []byte
	for {
		h, err := client.Peek(packet.HeaderSize)
		if err != nil {
			return
		}
		p := make([]byte, packet.HeaderSize+int(h[0])+int(h[1])<<8+int(h[2])<<16)
		if _, err := io.ReadFull(client, p); err != nil {
			return
		}
		// A long file's sequence ids wrap to 0. After COM_STMT_CLOSE, which has no answer, the session may not be idle yet.
		if len(p) > 4 && p[3] == 0 && p[4] != packet.ComQuit && (len(previous) < 5 || previous[3] != 255 && previous[4] != packet.ComStmtClose) {
			if err := r.before(proxy.LocalAddr().String(), p[5:]); err != nil {
				r.t.Errorf("before %.100q: %v", p[5:], err)
				return
			}
		}
		if _, err := proxy.Write(p); err != nil {
			return
		}
		previous = p
	}
}

func (r *suiteRelay) before(address string, text []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	reads := beginsWithSelect.Match(text)
	r.applied = r.applied && reads
	if r.commands++; r.commands > denseCommands && r.commands%sparseStep != 0 && !reads {
		return nil
	}
	taken, kept, err := r.take(address, usesTable.Match(text) && !asksBack.Match(text))
	if err != nil {
		return err
	} else if kept {
		return r.whenIdle(address, func(s *session) { r.kept[cmp.Or(s.borrower.whyKeepConnection().Label(), "the grace")]++ })
	}
	if reads && !r.applied && r.stopped == nil {
		// Some files break an applier, or keep it busy for minutes. The primary then serves their reads.
		ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Second)
		defer cancel()
		r.applied, r.stopped = true, r.catchUp(ctx)
	}
	if !taken {
		return nil
	}
	r.taken++
	if r.damage != nil {
		return r.whenIdle(address, r.damage)
	} else if r.taken%rivalStep == 0 {
		return r.rival(address)
	}
	return nil
}

// rival logs in with the options of a client, and so gets the connection that this client has just lost.
func (r *suiteRelay) rival(address string) error {
	var login backend.Login
	if err := r.whenIdle(address, func(s *session) { login = s.loginParams(s.user) }); err != nil || login.User != "root" {
		return err
	}
	login.Database, login.Track = "", false
	nc, res, err := Dialer{Timeout: time.Minute}.dial(r.t.Context(), r.addr, login)
	if err != nil {
		return err
	}
	c := backend.NewConn(nc, res, gate.Primary{}, time.Minute)
	defer c.Leave()
	if err := c.ReadWithin(time.Minute); err != nil {
		return err
	}
	if _, err := c.RunAll([]string{rivalSettings}); err != nil {
		return err
	}
	_, _, err = r.take(nc.LocalAddr().String(), false)
	return err
}
