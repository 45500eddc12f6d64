package mysql

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/lease"
)

// feedRig is a proxy in front of a, whose replica is b. It plays the keepers.
type feedRig struct {
	*testProxy
	a, b *mariadb
	feed Feed

	changesRole atomic.Bool

	mu       sync.Mutex
	replicas []api.Datasource
}

func newFeedRig(t *testing.T, a, b *mariadb, change ...func(*Config)) *feedRig {
	r := &feedRig{testProxy: newProxy(t, a.addr, change...), a: a, b: b}
	g, _ := r.dir.LookupGroup("main")
	g.Feed = &r.feed
	r.dir.setGroup(g)
	r.permit(true)
	r.trust(b)
	r.grant()
	return r
}

func (r *feedRig) permit(on bool) {
	r.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", ReadBinlog: on})
}

// trust changes the semi-sync set. The proxy learns that with the next grant.
func (r *feedRig) trust(servers ...*mariadb) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replicas = nil
	for _, s := range servers {
		r.replicas = append(r.replicas, api.Datasource{Address: s.addr, ServerID: fmt.Sprint(s.proc.ServerID())})
	}
}

func (r *feedRig) grant() {
	r.mu.Lock()
	defer r.mu.Unlock()
	primary, open, _ := r.gate.Current()
	g, _ := r.dir.LookupGroup("main")
	r.feed.Follow(primary, api.Grant{Open: open, Site: g.Site, Feed: &api.FeedGrant{Servers: r.replicas, WhileHeld: r.changesRole.Load()}}, lease.Now(), r.grant)
}

func (s *mariadb) gtids(t *testing.T) string {
	return s.scalar(t, s.proc.Pick("SELECT @@gtid_binlog_pos", "SELECT @@global.gtid_executed"))
}

func (s *mariadb) note(t *testing.T, text string) {
	s.exec(t, "INSERT INTO shop.notes VALUES ('"+text+"')")
}

// logReader reads a dump, and checks the sequence ids and checksums.
type logReader struct {
	*rawClient
	serverID uint32
	prefix   string // of each event
	seq      byte
}

func (r *feedRig) reader(t *testing.T, statements ...string) *logReader {
	c := &logReader{rawClient: raw(t, r.addr, rawCaps), serverID: r.b.proc.ServerID(), prefix: "\x00"}
	c.must("SET @master_binlog_checksum=@@global.binlog_checksum, @master_heartbeat_period=20000000, @mariadb_slave_capability=4")
	for _, text := range statements {
		c.must(text)
	}
	return c
}

func (c *logReader) at(file, offset string) *logReader {
	n, err := strconv.ParseUint(offset, 10, 32)
	if err != nil {
		c.t.Fatal(err)
	}
	c.send(packet.ComBinlogDump, slices.Concat(u32(uint32(n)), []byte{0, 0}, u32(c.serverID), []byte(file))...)
	return c
}

// end asks the proxy for the end of the log.
func (c *logReader) end() (file, offset string) {
	r := c.query("SHOW MASTER STATUS")
	if r.err != nil {
		r = c.must("show /* since 8.2 */ binary log status")
	}
	row := packet.SplitRow(r.rows[0])
	return string(row[0]), string(row[1])
}

func (c *logReader) after(position string) *logReader {
	if !onMySQL(c.t) {
		c.must("SET @slave_connect_state='" + position + "'")
		return c.at("", "4")
	}
	u64 := func(n uint64) []byte { return binary.LittleEndian.AppendUint64(nil, n) }
	set, _ := gtid.Parse(position)
	ranges := slices.Collect(set.Ranges())
	data := u64(uint64(len(ranges)))
	for _, r := range ranges {
		uuid, _ := hex.DecodeString(strings.ReplaceAll(r.UUID, "-", ""))
		data = slices.Concat(data, uuid, u64(1), u64(r.First), u64(r.Last+1))
	}
	c.send(packet.ComBinlogDumpGTID, slices.Concat([]byte{4, 0}, u32(c.serverID), u32(0), u64(4), u32(uint32(len(data))), data)...)
	return c
}

// next returns an event, the error packet that ends the dump, or the connection's error.
func (c *logReader) next() ([]byte, error) {
	c.t.Helper()
	p, seq, err := c.l.ReadPayload(1 << 26)
	if err != nil {
		return nil, err
	}
	if c.seq += byte(1 + len(p)/packet.MaxPayload); seq != c.seq {
		c.t.Fatalf("sequence id %d instead of %d", seq, c.seq)
	}
	if e, err := packet.ParseERR(p); err == nil {
		return nil, e
	}
	e, found := bytes.CutPrefix(p, []byte(c.prefix))
	if !found || int(binary.LittleEndian.Uint32(e[9:])) != len(e) || !bytes.HasSuffix(e, u32(crc32.ChecksumIEEE(e[:len(e)-4]))) {
		c.t.Fatalf("bad event %.100q", p)
	}
	return e, nil
}

func (c *logReader) gets(text string) []byte {
	c.t.Helper()
	for {
		if e, err := c.next(); err != nil {
			c.t.Fatalf("before %q: %v", text, err)
		} else if bytes.Contains(e, []byte(text)) {
			return e
		}
	}
}

// waits reads ten heartbeats. Only events about files may come with them.
func (c *logReader) waits() {
	c.t.Helper()
	for beats := 0; beats < 10; {
		switch e, err := c.next(); {
		case err != nil:
			c.t.Fatal(err)
		case e[4] == 27:
			beats++
		case e[4] != 4 && e[4] != 15 && e[4] != 161:
			c.t.Fatalf("the reader gets an event of type %d: %.100q", e[4], e)
		}
	}
}

func (c *logReader) ends(text string) {
	c.t.Helper()
	for {
		if _, err := c.next(); err != nil {
			if !strings.Contains(err.Error(), text) {
				c.t.Fatalf("the dump ends with %v, want %q", err, text)
			}
			return
		}
	}
}

func TestMySQLFeed(t *testing.T) { TestFeed(t) }

func TestFeed(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	if err := b.proc.Follow(t.Context(), a.proc.Instance, testkit.Account{User: "repl", Password: "repl"}); err != nil {
		t.Fatal(err)
	}
	a.exec(t, "CREATE TABLE shop.notes (note LONGBLOB)")
	for _, test := range []struct {
		name string
		run  func(*feedRig, *testing.T)
	}{
		{"holds", (*feedRig).holds}, {"asks the keepers last", (*feedRig).asksLast}, {"is no replica", (*feedRig).isNoReplica},
		{"offsets", (*feedRig).checksOffsets}, {"lost transactions", (*feedRig).refusesLost}, {"ends", (*feedRig).endsDumps},
		{"other events", (*feedRig).otherEvents}, {"a server as the reader", (*feedRig).feedsServer},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(newFeedRig(t, a, b), t) })
	}
}

// R41: the primary has confirmed this commit, as after a killed wait, a shutdown or a restart. That proves nothing.
func (r *feedRig) holds(t *testing.T) {
	r.b.exec(t, r.b.proc.SQL("STOP SLAVE IO_THREAD"))
	before, first := r.a.gtids(t), r.reader(t)
	file, offset := first.end()
	r.a.note(t, "alone")
	first.at(file, offset).waits()

	r.a.exec(t, "FLUSH BINARY LOGS")
	listing := r.reader(t, "SHOW BINARY LOGS")
	next, _ := listing.end()
	listing.at(next, "4").waits() // the file's list of GTIDs names the commit

	brief := newFeedRig(t, r.a, r.b, func(c *Config) { c.BackendWait = 50 * time.Millisecond })
	primary, _, _ := brief.gate.Current()
	brief.feed.Follow(primary, api.Grant{Open: true, Feed: &api.FeedGrant{Servers: brief.replicas}}, forever, nil) // so the start waits for nothing
	once := brief.reader(t)
	once.serverID = 0
	once.after(before).ends("A failover could still drop")

	r.b.exec(t, r.b.proc.SQL("START SLAVE IO_THREAD"))
	first.gets("alone")
	r.a.note(t, "later")
	listing.gets("later")

	// A dump that starts after a transaction's GTID event waits too.
	r.trust()
	events, err := r.a.proc.Rows(t.Context(), "SHOW BINLOG EVENTS IN '"+file+"' FROM "+offset)
	if err != nil {
		t.Fatal(err)
	}
	middle := r.reader(t).at(file, events[1]["Pos"])
	middle.waits()
	r.trust(r.a) // a degraded group
	r.grant()
	middle.gets("alone")
}

func (r *feedRig) asksLast(t *testing.T) {
	c := r.reader(t)
	c.at(c.end()).waits()
	r.trust()
	r.a.note(t, "unrecorded")
	if err := r.b.proc.WaitCaughtUp(t.Context(), r.a.proc.Instance); err != nil {
		t.Fatal(err)
	}
	c.waits()
	c.waits()
	r.trust(r.b)
	r.grant()
	c.gets("unrecorded")
}

// isNoReplica claims to be b, and acknowledges.
func (r *feedRig) isNoReplica(t *testing.T) {
	replicas := func() string {
		status, err := r.a.proc.Row(t.Context(), "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_%_clients'")
		if err != nil {
			t.Fatal(err)
		}
		return status["Value"] + " " + r.a.scalar(t, "SELECT MAX(ID) FROM information_schema.PROCESSLIST WHERE USER='repl'")
	}
	plugin := r.a.proc.Pick("master", "source")
	r.a.exec(t, "SET GLOBAL init_connect='SET @rpl_semi_sync_slave=1'")
	defer r.a.exec(t, "SET GLOBAL init_connect=''")
	position := r.a.gtids(t)
	r.a.note(t, "semi-sync")
	r.a.awaitReplica(t, plugin)
	defer r.a.exec(t, "SET GLOBAL rpl_semi_sync_"+plugin+"_enabled=0")
	before := replicas()
	c := r.reader(t, "SELECT 1, 1 INTO @rpl_semi_sync_slave, @rpl_semi_sync_replica",
		"SET @slave_uuid='"+r.b.scalar(t, r.b.proc.Pick("SELECT UUID()", "SELECT @@server_uuid"))+"'")
	c.send(packet.ComRegisterSlave, append(u32(c.serverID), make([]byte, 13)...)...)
	if e := c.result().err; e != nil {
		t.Fatal(e)
	}
	c.prefix = "\x00\xef\x00"
	c.after(position).gets("semi-sync")
	c.send(0xef, append(make([]byte, 8), "binlog.999999"...)...)
	if after := replicas(); after != before {
		t.Errorf("the count of semi-sync replicas and the replica's thread went from %s to %s", before, after)
	}
}

func (r *feedRig) checksOffsets(t *testing.T) {
	const foreign = "may be another server's"
	end, err := r.a.proc.BinlogEnd(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r.reader(t).at(end["File"], end["Position"]).ends(foreign)
	r.reader(t).at(end["File"], "4").ends(foreign)
	file, offset := r.reader(t).end()
	c := r.reader(t).at(file, offset)
	r.a.note(t, "by offset")
	c.gets("by offset")
	r.reader(t).at(file, "4").gets("by offset") // the same reader resumes

	r.moveTo(t, r.a.addr) // a new generation, in which the same offsets are valid
	r.grant()
	c.ends("EOF")
	r.reader(t).at(file, offset).ends(foreign)
	r.reader(t, "SHOW BINARY LOGS").at(file, "4").ends(foreign)

	r.a.exec(t, "FLUSH BINARY LOGS")
	c = r.reader(t)
	logs := c.must("SHOW BINARY LOGS").rows
	last := packet.SplitRow(logs[len(logs)-1])
	c.at(string(last[0]), string(last[1]))
	r.a.note(t, "from the listed end")
	c.gets("from the listed end")
}

func (r *feedRig) refusesLost(t *testing.T) {
	has := r.a.gtids(t)
	lost := []string{has + ":900", has + ",00000000-0000-0000-0000-000000000007:1"}
	if id, err := gtid.ParseID(has); err == nil {
		lost = []string{has + "00", has + ",7-7-1", fmt.Sprint("0-77-", id.Seq)}
		r.a.exec(t, fmt.Sprintf("SET gtid_seq_no=%d; INSERT INTO shop.notes VALUES ('after a rewind')", id.Seq+10))
		id.Seq++
		r.reader(t).after(id.String()).ends("is missing the GTID " + id.String())
	}
	for _, position := range lost {
		r.reader(t).after(position).ends("Take a new snapshot")
	}
}

func (r *feedRig) endsDumps(t *testing.T) {
	const dumps = " FROM information_schema.PROCESSLIST WHERE USER='app' AND COMMAND LIKE 'Binlog Dump%'"
	quiet := r.reader(t, "SET @master_heartbeat_period=NULL").after(r.a.gtids(t))
	quiet.gets(".0000")
	quiet.l.Close()

	closed := newFeedRig(t, r.a, r.b, func(c *Config) { c.BackendWait = 50 * time.Millisecond })
	follower, once := closed.reader(t), closed.reader(t)
	closed.gate.Hold()
	follower.at("", "4").ends("EOF")
	once.serverID = 0
	once.at("", "4").ends("no open primary")

	r.pooled(PoolLimits{Max: 1})
	r.reader(t, "BEGIN").at("", "4").endsAndQuits("would hold up every switchover")
	for _, end := range []func(*logReader){
		func(c *logReader) { r.reader(t, fmt.Sprint("KILL ", c.id)) },
		func(*logReader) { r.a.exec(t, "KILL "+r.a.scalar(t, "SELECT MAX(ID)"+dumps)) },
		func(*logReader) { r.permit(false) },
	} {
		c := r.reader(t, "SET autocommit=0")
		c.at(c.end()).waits()
		r.reader(t)
		if r.gate.InFlight() != 0 { // that client needs the pool's only connection
			t.Error("the reader has a ticket")
		}
		end(c)
		c.ends("EOF")
	}
	r.reader(t).at("", "4").endsAndQuits("read_binlog")
	eventually(t, "the dump threads end", func() bool { return r.a.scalar(t, "SELECT COUNT(*)"+dumps) == "0" })
}

func (c *logReader) endsAndQuits(text string) {
	c.t.Helper()
	c.ends(text)
	c.send(packet.ComQuit)
	c.dropped()
}

func (r *feedRig) otherEvents(t *testing.T) {
	c := r.reader(t, "SET @mariadb_slave_capability=NULL").after(r.a.gtids(t))
	r.a.note(t, "plain")
	c.gets("BEGIN")
	c.gets("plain")
	if !testing.Short() {
		r.a.exec(t, "SET binlog_format=ROW; INSERT INTO shop.notes VALUES (REPEAT('huge',5<<20))")
		if e := c.gets("hugehuge"); len(e) < 20<<20 {
			t.Errorf("the event has %d bytes", len(e))
		}
	}
	if onMySQL(t) && !strings.HasPrefix(r.a.scalar(t, "SELECT VERSION()"), "8.0.") {
		r.a.exec(t, "SET gtid_next='AUTOMATIC:label'; INSERT INTO shop.notes VALUES ('tagged'); SET gtid_next='AUTOMATIC'; FLUSH BINARY LOGS")
		r.a.note(t, "after the list")
		c.gets("tagged")
		c.gets("after the list")
	}
}

// feedsServer: a real replica accepts the proxy's heartbeats, and on MySQL it sends a set with tags.
func (r *feedRig) feedsServer(t *testing.T) {
	if testing.Short() {
		t.Skip("runs without -short")
	}
	r.trust()
	_, port, _ := strings.Cut(r.addr, ":")
	r.b.exec(t, r.b.proc.SQL("STOP SLAVE; CHANGE MASTER TO MASTER_PORT="+port+", MASTER_USER='app', MASTER_PASSWORD='app-password', "+
		"MASTER_SSL=0, MASTER_HEARTBEAT_PERIOD=0.02"))
	r.a.note(t, "relayed")
	r.b.exec(t, r.b.proc.SQL("START SLAVE"))
	eventually(t, "heartbeats", func() bool {
		return r.b.scalar(t, r.b.proc.Pick("SELECT VARIABLE_VALUE>5 FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='Slave_received_heartbeats'",
			"SELECT COUNT_RECEIVED_HEARTBEATS>5 FROM performance_schema.replication_connection_status")) == "1"
	})
	r.trust(r.a)
	r.grant()
	eventually(t, "the row", func() bool { return r.b.scalar(t, "SELECT COUNT(*) FROM shop.notes WHERE note='relayed'") == "1" })
	r.b.exec(t, r.b.proc.SQL("STOP SLAVE"))
}
