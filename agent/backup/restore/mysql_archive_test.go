package restore

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

func uuidOf(server uint32) string {
	return fmt.Sprintf("%02x000000-0000-0000-0000-000000000000", server)
}

func (l log) set() gtid.Set {
	var c binlog.Collector
	for _, tx := range l {
		c.Add(tx.MySQL)
	}
	return c.Set()
}

// mysqlFile encodes a binary log of MySQL without checksums.
func (l log) mysqlFile() []byte {
	le, data := binary.LittleEndian, []byte("\xfebin")
	event := func(server uint32, kind byte, body []byte) {
		data = le.AppendUint32(append(le.AppendUint32(data, 0), kind), server)
		data = slices.Concat(le.AppendUint32(data, uint32(19+len(body))), make([]byte, 6), body)
	}
	event(0, 15, make([]byte, 104))
	for _, tx := range l {
		body := make([]byte, 50)
		_, _ = fmt.Sscanf(tx.MySQL.UUID, "%02x", &body[1]) // uuidOf made it
		le.PutUint64(body[17:], tx.MySQL.Number)
		le.PutUint64(body[42:], uint64(tx.Time.UnixMicro()))
		body[49] = 19 + 50 + 19
		event(tx.MySQL.Writer, 33, body)
		event(tx.MySQL.Writer, map[bool]byte{false: 16, true: 26}[tx.Incident], nil)
	}
	return data
}

// node is a MySQL server of a story. A rebuild by hand keeps its UUID.
type node struct {
	*world
	id       uint32
	uuid     string
	has      log
	copied   int // transactions that are not in its binary log
	archived int
	began    time.Time
	file     string
	offset   int64
}

func (w *world) node(id uint32) *node {
	n := &node{world: w, id: id, uuid: uuidOf(id)}
	n.rebuild(nil)
	return n
}

func (n *node) rebuild(from log) {
	n.has, n.copied, n.archived, n.began = slices.Clone(from), len(from), len(from), n.tick()
	n.rotate()
}

func (n *node) rotate() { n.file, n.offset = fmt.Sprint(n.tick().Unix(), "-", n.id), 0 }

func (n *node) commit(count int) {
	for range count {
		n.commitAs(n.uuid, n.has.set().From(n.uuid).Count()+1)
	}
}

func (n *node) commitAs(uuid string, number uint64) {
	n.has = append(n.has, binlog.Transaction{MySQL: binlog.MySQLGTID{UUID: uuid, Number: number, Writer: n.id}, Time: n.tick().Add(time.Millisecond)})
}

// follow applies what the server lacks by GTID.
func (n *node) follow(source log) {
	has := n.has.set()
	for _, tx := range source {
		if !tx.MySQL.In(has) {
			n.has = append(n.has, tx)
		}
	}
}

// ship archives the new transactions, and returns the key without its suffix.
func (n *node) ship() string {
	l := n.has[n.archived:]
	if len(l) == 0 {
		return ""
	}
	var words []string
	for rest := l; len(rest) > 0; {
		size := 1
		for size < len(rest) && rest[size].MySQL.Writer == rest[0].MySQL.Writer && !rest[size].Incident && !rest[0].Incident {
			size++
		}
		run := backup.Run{Set: rest[:size].set(), Writer: rest[0].MySQL.Writer, First: rest[0].Time, Last: rest[size-1].Time, Incident: rest[0].Incident}
		words, rest = append(words, run.String()), rest[size:]
	}
	data := l.mysqlFile()
	s := backup.Segment{
		Format: backup.MySQLFormat, Log: n.file, Server: fmt.Sprint("db", n.id), ServerID: n.id, ServerUUID: n.uuid, File: "binlog.000001",
		From: n.offset, To: n.offset + int64(len(data)), Before: n.has[:n.archived].set().String(), After: n.has.set().String(), Outline: strings.Join(words, " "),
		FirstTime: l[0].Time, LastTime: l[len(l)-1].Time, Size: int64(len(data)), SHA256: fmt.Sprintf("%x", sha256.Sum256(data)), Archived: n.tick(),
	}
	key := fmt.Sprintf("binlog/%s/%012d-%012d", s.Log, s.From, s.To)
	n.put(key+".zst", encoder.EncodeAll(data, nil))
	n.put(key+".json", s)
	n.archived, n.offset = len(n.has), s.To
	return key
}

func (n *node) confirm() {
	n.put("primary.json", history.Mark{
		ServerID: n.id, ServerUUID: n.uuid, State: n.has.set().String(), Purged: n.has[:n.copied].set().String(), Began: n.began, Time: n.tick(),
	})
}

func (n *node) save(id string) {
	if n.saved == nil {
		n.saved = map[string]log{}
	}
	n.saved[id] = slices.Clone(n.has)
	set := n.has.set().String()
	n.put("full/"+id+".json", full.Manifest{Format: backup.MySQLFormat, ID: id, GTID: set, Provenance: mysql.Provenance{State: set}, Ended: n.tick(), Parts: 1})
	n.put("parts/"+id+"/00000000", []byte{})
}

func (w *world) lose(key string, suffixes ...string) {
	for _, suffix := range suffixes {
		w.must(os.Remove(filepath.Join(w.dir, "g", key+suffix)))
	}
}

// replayed returns the transactions that a restore applies to its backup.
func (w *world) replayed(target Target) (base string, l log, err error) {
	c, err := full.Skim(w.Context(), w.archive, target.AsOf)
	if err == nil {
		target, err = target.Resolve(w.Context(), c)
	}
	if err != nil {
		return "", nil, err
	}
	p, err := newPlan(c, target)
	if err != nil {
		return "", nil, err
	}
	path := filepath.Join(w.dir, relayLog)
	defer os.Remove(path)
	walk, _, err := p.collect(w.Context(), path)
	w.doubts = walk.Doubts
	if err != nil || walk.Transactions == 0 {
		return p.base.ID, nil, err
	}
	data, err := os.ReadFile(path)
	w.must(err)
	r, err := binlog.NewReader(bytes.NewReader(data))
	w.must(err)
	for tx, err := r.Next(); err != io.EOF; tx, err = r.Next() {
		w.must(err)
		l = append(l, binlog.Transaction{MySQL: tx.MySQL, Time: tx.Time})
	}
	if !p.base.Set().Union(l.set()).Equal(walk.Position) || int64(len(l)) != walk.Transactions {
		w.Fatalf("the file has %s, but the walk is %+v", l.set(), walk)
	}
	return p.base.ID, l, nil
}
