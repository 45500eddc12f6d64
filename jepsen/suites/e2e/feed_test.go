package e2e

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var feedReader = flag.String("feed", "", "the program of jepsen/peers/feed; runs the tests of change feeds and schema tools")

// feedScene has the user cdc, who may read the binary log and change the application's tables.
type feedScene struct {
	*scene
	started  int
	follower *fleet.Proc
	want     []string // the notes that the follower must have
}

func newFeedScene(t *testing.T, flavor string, serverArgs ...string) (*feedScene, context.Context) {
	if *feedReader == "" {
		t.Skip("runs with make feeds")
	}
	t.Parallel()
	ctx := limit(t, 10*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{Proxies: 1, ServerArgs: serverArgs, Switch: stage.ByHand})
	succeeds(t, err)
	s := &feedScene{scene: &scene{set}}
	succeeds(t, s.Servers[0].Exec(ctx, "CREATE USER cdc IDENTIFIED BY '"+s.Password()+"'",
		"GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc", "GRANT ALL ON "+stage.Database+".* TO cdc"), s.CaughtUp(ctx, 0))
	user := fmt.Sprintf("  - {name: cdc, password: '${file:%s/password}', host_group: %s, read_binlog: true}\n", s.Fleet.Dir(), stage.Group)
	s.ctl(t, ctx, exitOK, "config", "push", write(t, s.Fleet, "feed.yaml", s.Config+user))
	s.recorded(t, ctx, 1, 2)
	return s, ctx
}

// launch starts a client program, which may end by itself.
func (s *feedScene) launch(t *testing.T, program string, args ...string) *fleet.Proc {
	t.Helper()
	s.started++
	p, err := s.Fleet.NewProc(fleet.ProcConfig{Name: fmt.Sprint("client", s.started), Path: program, Args: args, Env: []string{"MYSQL_PWD=" + s.Password()}})
	succeeds(t, err)
	succeeds(t, p.Launch())
	p.ExpectEnd()
	return p
}

func (s *feedScene) proxyPort() string {
	_, port, _ := net.SplitHostPort(s.Proxies[0].MySQL())
	return port
}

func (s *feedScene) follow(t *testing.T, port, after string, more ...string) *fleet.Proc {
	return s.launch(t, *feedReader, append(more, "-flavor", s.Servers[0].Pick("mariadb", "mysql"), "-port", port, "-user", "cdc", "-table", "notes", "-after", after)...)
}

func outputOf(t *testing.T, p *fleet.Proc) string {
	t.Helper()
	text, err := os.ReadFile(p.LogPath())
	succeeds(t, err)
	return string(text)
}

// printsOften waits until a program has printed a text n times.
func printsOften(t *testing.T, ctx context.Context, p *fleet.Proc, text string, n int) {
	t.Helper()
	eventually(t, ctx, 2*time.Minute, p.Name()+" prints "+text, func(context.Context) error {
		running := p.Running()
		if strings.Count(outputOf(t, p), text) >= n {
			return nil
		} else if !running {
			t.Fatalf("%s has ended without %q:\n%s", p.Name(), text, p.LogTail(30))
		}
		return fmt.Errorf("it has printed:\n%s", p.LogTail(10))
	})
}

func (s *feedScene) position(t *testing.T, ctx context.Context) string {
	t.Helper()
	position, err := s.primary(t, ctx).Position(ctx)
	succeeds(t, err)
	return strings.ReplaceAll(position, "\n", "")
}

// arrives writes a note, and wants the follower to have exactly the notes so far. After it reconnects, go-mysql repeats its last
// transaction.
func (s *feedScene) arrives(t *testing.T, ctx context.Context, note string) {
	t.Helper()
	s.writes(t, ctx, note, 1)
	s.want = append(s.want, "row "+note)
	printsOften(t, ctx, s.follower, "row "+note, 1)
	if got := slices.Compact(regexp.MustCompile(`(?m)^row .*`).FindAllString(outputOf(t, s.follower), -1)); !slices.Equal(got, s.want) {
		t.Fatalf("the reader has %q, want %q", got, s.want)
	}
}

// TestChangeFeed (R41): one go-mysql reader follows the proxy throughout. It has a replica's server_id, and offers to acknowledge.
func TestChangeFeed(t *testing.T)      { changeFeed(t, testkit.FlavorMariaDB) }
func TestMySQLChangeFeed(t *testing.T) { changeFeed(t, testkit.FlavorMySQL) }

func changeFeed(t *testing.T, flavor string) {
	s, ctx := newFeedScene(t, flavor)
	s.notes(t, ctx)
	s.follower = s.follow(t, s.proxyPort(), s.position(t, ctx), "-semi-sync", "-server-id", fmt.Sprint(s.Servers[2].ServerID()))
	s.play(t, ctx, []act{{"switchover", s.feedSwitches}, {"restart in place", s.feedRestarts}})
	if !t.Failed() { // the old primary stays away
		t.Run("a failover drops a transaction", func(t *testing.T) { s.feedFailsOver(t, ctx) })
	}
}

func (s *feedScene) feedSwitches(t *testing.T, ctx context.Context) {
	s.arrives(t, ctx, "first")
	position := s.position(t, ctx)
	end, err := s.Servers[0].BinlogEnd(ctx)
	succeeds(t, err)

	// This reader takes nothing, while more is written than the sockets hold.
	stuck := s.follow(t, s.proxyPort(), position)
	printsOften(t, ctx, stuck, "heartbeat", 1)
	resume := pause(t, ctx, stuck)
	succeeds(t, s.Servers[0].Exec(ctx, "CREATE TABLE "+stage.Database+".big (id SERIAL, b LONGBLOB)"))
	for range 8 {
		succeeds(t, s.Servers[0].Exec(ctx, "INSERT INTO "+stage.Database+".big (b) VALUES (REPEAT('x', 3<<20))"))
	}
	s.arrives(t, ctx, "large")
	position = s.position(t, ctx)
	succeeds(t, s.CaughtUp(ctx, 0))
	s.healthy(t, ctx)
	s.switchTo(t, ctx, 1)
	s.arrives(t, ctx, "switched")
	resume()
	printsOften(t, ctx, stuck, "row switched", 1)
	has(t, "the slow reader", outputOf(t, stuck), "row large")

	program, byGTID := "mariadb-binlog", []string{"-R", "--start-position=" + position}
	if s.Servers[0].Flavor() == testkit.FlavorMySQL {
		program, byGTID = testkit.MySQLProgram("mysqlbinlog"), []string{"--read-from-remote-source=BINLOG-DUMP-GTIDS", "--exclude-gtids=" + position}
	}
	read := func(args ...string) fleet.Result {
		r, err := s.Fleet.Run(ctx, program, append([]string{"--no-defaults", "-v", "-h127.0.0.1", "-P" + s.proxyPort(), "-ucdc", "-p" + s.Password()}, args...)...)
		succeeds(t, err)
		return r
	}
	if r := read(append(byGTID, "--to-last-log", "")...); r.Code != 0 || !strings.Contains(r.Stdout, "'switched'") || strings.Contains(r.Stdout, "'large'") {
		t.Errorf("%s by GTID ends with %d:\n%.3000s%s", program, r.Code, r.Stdout, r.Stderr)
	}
	has(t, "the old primary's offset", read("-R", "--start-position="+end["Position"], end["File"]).Stderr, "may be another server's")
}

func (s *feedScene) feedRestarts(t *testing.T, ctx context.Context) {
	s.recorded(t, ctx, 0, 2)
	succeeds(t, s.Servers[1].Restart(ctx))
	s.readOnly(t, ctx, 1, "0")
	s.arrives(t, ctx, "restarted")
}

// feedFailsOver has a reader on the primary itself as its control, which does get the dropped row.
func (s *feedScene) feedFailsOver(t *testing.T, ctx context.Context) {
	old, before := s.Servers[1], s.position(t, ctx)
	s.recorded(t, ctx, 0, 2)
	direct := s.follow(t, fmt.Sprint(old.Port()), before)
	printsOften(t, ctx, direct, "heartbeat", 1)
	for _, i := range []int{0, 2} {
		succeeds(t, s.Agents[i].Pause(ctx), s.Servers[i].Exec(ctx, old.SQL("STOP SLAVE IO_THREAD")))
	}
	conn, answer := s.client(t, ctx, s.Proxies[0]), make(chan error, 1)
	go func() {
		_, err := conn.ExecContext(ctx, insert("dropped"))
		answer <- err
	}()
	printsOften(t, ctx, direct, "row dropped", 1)
	printsOften(t, ctx, s.follower, "heartbeat", strings.Count(outputOf(t, s.follower), "heartbeat")+5)
	ahead, err := old.Value(ctx, old.Pick("SELECT @@gtid_binlog_pos", "SELECT CONCAT('"+before+",', SUBSTRING_INDEX(@@global.gtid_owned, '#', 1))"))
	succeeds(t, err, old.Kill(), s.Agents[0].Resume(), s.Agents[2].Resume())
	if <-answer == nil {
		t.Error("the commit was acknowledged, although no replica was connected")
	}
	s.failsOverByHand(t, ctx)
	s.counts(t, ctx, s.primary(t, ctx), "dropped", 0)
	s.arrives(t, ctx, "failed over")
	printsOften(t, ctx, s.follow(t, s.proxyPort(), ahead), "Take a new snapshot", 1)
}
