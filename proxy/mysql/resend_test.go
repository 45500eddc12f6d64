package mysql

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/resend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/markers"
)

// resendScene has statements that wait for the table stuck. One server plays every primary, each time behind a new relay.
type resendScene struct {
	*testProxy
	t      *testing.T
	server *mariadb
	relay  *cutter
}

const (
	stuckRead  = "SELECT COUNT(*) FROM stuck"
	stuckWrite = "INSERT INTO stuck VALUES (1)"
)

func newResendScene(t *testing.T, server *mariadb, replay bool) *resendScene {
	s := &resendScene{testProxy: newProxy(t, ""), t: t, server: server}
	s.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", Replay: replay})
	g, _ := s.dir.LookupGroup("main")
	g.Confirmed = &Confirmed{}
	s.dir.setGroup(g)
	s.failOver()
	return s
}

func (s *resendScene) failOver() {
	s.gate.Hold()
	s.gate.Sever()
	s.relay = newCutter(s.t, s.server.addr)
	g, _ := s.dir.LookupGroup("main")
	g.Confirmed.Follow(gate.Primary{Index: int(s.gen + 1), Address: s.relay.addr, Generation: s.gen + 1}, api.Confirmed{Era: "1", Lossless: "whole"})
	s.open(s.t, s.relay.addr)
}

// lock makes the statements wait.
func (s *resendScene) lock() (unlock func()) {
	locker := raw(s.t, s.server.addr, rawCaps)
	locker.must("LOCK TABLES stuck WRITE")
	return func() { locker.must("UNLOCK TABLES") }
}

// start runs a script without awaiting its last answer, and returns the thread that waits.
func (s *resendScene) start(script string) (c *rawClient, thread string) {
	c = raw(s.t, s.addr, replayCaps)
	thread = c.value("SELECT CONNECTION_ID()")
	steps := strings.Split(script, "|")
	for _, text := range steps[:len(steps)-1] {
		c.must(text)
	}
	c.send(packet.ComQuery, []byte(steps[len(steps)-1])...)
	return c, s.server.awaitThread(s.t, waitsForTable+" AND ID="+thread)
}

// crashAll crashes each primary on which a statement waits, from a thread on, until the client has an error.
func (s *resendScene) crashAll(c *rawClient, first string) {
	crashes, newer := 0, " AND ID>="+first
	eventually(s.t, "the proxy gives up", func() bool {
		if thread := s.server.scalar(s.t, "SELECT MAX(ID) FROM information_schema.PROCESSLIST WHERE "+waitsForTable+newer); thread != "" {
			crashes, newer = crashes+1, " AND ID>"+thread
			s.relay.kill()
			s.gate.Probed(s.relay.addr, false)
			s.failOver()
		}
		return s.Stats().Errors > 0 || crashes > 2
	})
	switch crashes {
	case 1: // on a machine that has stalled
		wantRefusal(s.t, c, resend.ErrRanLong)
	case 2:
		wantIn(s.t, fmt.Sprint(c.result().err), "may have crashed")
	default:
		s.t.Errorf("%d servers have crashed", crashes)
	}
}

func wantRefusal(t *testing.T, c *rawClient, why error) {
	t.Helper()
	wantIn(t, fmt.Sprint(c.result().err), why.Error())
}

func wantAnswer(t *testing.T, c *rawClient) {
	t.Helper()
	if e := c.result().err; e != nil {
		t.Error(e)
	}
}

// runLong returns when the running statements are older than the rule's second.
func runLong() { <-time.After(1100 * time.Millisecond) }

func TestMySQLResend(t *testing.T) { TestResend(t) }

func TestResend(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	if _, err := a.root.Exec(strings.Join(append(markers.Statements(testUser, "%"), "CREATE TABLE shop.stuck (a INT)"), ";")); err != nil {
		t.Fatal(err)
	}
	scripts := []string{stuckRead, "BEGIN|" + stuckWrite, stuckWrite}
	for _, script := range scripts {
		t.Run("KILL of "+script, func(t *testing.T) {
			s := newResendScene(t, a, script != stuckRead)
			defer s.lock()()
			c, thread := s.start(script)
			a.exec(t, "KILL "+thread)
			wantRefusal(t, c, resend.ErrKilled)
		})
		t.Run("crashes by "+script, func(t *testing.T) {
			s := newResendScene(t, a, script != stuckRead)
			defer s.lock()()
			s.crashAll(s.start(script))
		})
	}
	t.Run("crashes by an answered statement", func(t *testing.T) {
		s := newResendScene(t, a, true)
		c := raw(t, s.addr, replayCaps)
		thread := c.value("SELECT CONNECTION_ID()")
		c.must("BEGIN")
		c.must(stuckWrite)
		s.gate.Hold()
		s.gate.Sever()
		defer s.lock()()
		s.failOver()
		c.send(packet.ComQuery, []byte("COMMIT")...)
		s.crashAll(c, thread)
	})
	t.Run("a fence", func(t *testing.T) {
		s := newResendScene(t, a, false)
		a.exec(t, "SET GLOBAL read_only=1")
		defer a.exec(t, "SET GLOBAL read_only=0")
		c := raw(t, s.addr, rawCaps)
		thread := c.value("SELECT CONNECTION_ID()")
		c.send(packet.ComQuery, []byte("SELECT SLEEP(600*(CONNECTION_ID()="+thread+"))")...)
		a.exec(t, "KILL "+a.awaitThread(t, "STATE='User sleep'"))
		wantAnswer(t, c)
	})
	t.Run("after a second", func(t *testing.T) {
		unlock := newResendScene(t, a, false).lock()
		var faults, checks []func()
		for _, script := range scripts {
			for _, fault := range []string{"crash", "hang", "frozen before", "frozen before, and killed", "broken link"} {
				s := newResendScene(t, a, script != stuckRead)
				s.gate.Probed(s.relay.addr, true)
				c, _ := s.start(script)
				guilty := fault == "crash" || fault == "hang"
				faults = append(faults, func() {
					if fault == "crash" {
						s.relay.kill()
						return
					}
					if fault == "broken link" {
						s.relay.cut()
						return
					}
					s.gate.Probed(s.relay.addr, guilty)
					s.gate.Probed(s.relay.addr, false)
					if fault == "frozen before, and killed" {
						s.relay.kill()
					}
					s.failOver()
					s.leaveSevered()
				})
				checks = append(checks, func() {
					if e := c.result().err; (e != nil) != guilty || guilty && !strings.Contains(e.Message, resend.ErrRanLong.Error()) {
						t.Errorf("%s, %s: %v", script, fault, e)
					}
				})
			}
		}
		runLong()
		for _, fault := range faults {
			fault()
		}
		unlock()
		for _, check := range checks {
			check()
		}
	})
}

func TestMySQLResendFromAReplica(t *testing.T) { TestResendFromAReplica(t) }

// TestResendFromAReplica ends two long reads on a real replica, one of them in a transaction. The primary would answer at once.
func TestResendFromAReplica(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		signal syscall.Signal
		want   string
	}{
		{"KILL", 0, resend.ErrKilled.Error()},
		{"crash", syscall.SIGKILL, resend.ErrRanLong.Error()},
		{"clean stop", syscall.SIGTERM, "primary <nil>"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.signal != 0 && testing.Short() {
				t.Skip("restarts a server")
			}
			var s splitScene
			s.a, s.b = splitServers(t)
			const read = "SELECT name FROM here, regs WHERE id=0 AND SLEEP(pause)=0"
			p := s.proxy(t)
			inTransaction := inBackground(t, p.splitBy(t, "SELECT COUNT(*) FROM regs, here"), read)
			s.b.awaitThread(t, "STATE='User sleep'")
			c := p.conn(t)
			alone := inBackground(t, c, read)
			patiently(t, "the replica runs both", func() bool {
				if len(alone) > 0 {
					alone = inBackground(t, c, read)
				}
				return s.b.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='User sleep'") == "2"
			})
			if tt.signal == 0 {
				for id := range strings.SplitSeq(s.b.scalar(t, "SELECT GROUP_CONCAT(ID) FROM information_schema.PROCESSLIST WHERE STATE='User sleep'"), ",") {
					s.b.exec(t, "KILL "+id)
				}
			} else {
				if tt.signal == syscall.SIGTERM && !onMySQL(t) { // MySQL says so itself
					p.gate.ExpectStops([]string{s.b.addr})
				}
				runLong()
				if err := syscall.Kill(s.b.proc.PID(), tt.signal); err != nil {
					t.Fatal(err)
				}
				<-s.b.proc.Exited()
			}
			wantIn(t, <-alone, tt.want)
			wantIn(t, <-inTransaction, tt.want)
		})
	}
}

// killAsAgent kills a read on a replica during a switch, which is then rolled back, and returns the client's answer.
func (p *testProxy) killAsAgent(t *testing.T, replica *mariadb, thread any, answer <-chan string) string {
	t.Helper()
	primary, _, _ := p.gate.Current()
	p.gate.Hold()
	replica.exec(t, fmt.Sprint("KILL ", thread))
	got := <-answer
	if err := p.gate.Open(primary, forever); err != nil {
		t.Fatal(err)
	}
	return got
}
