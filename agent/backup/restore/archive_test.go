package restore

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
)

// log is all transactions of a server. Each has its own second, which tells equal GTIDs apart.
type log []binlog.Transaction

func (l log) state() string {
	state := mysql.GTIDState{}
	for _, tx := range l {
		state[mysql.Origin{Domain: tx.GTID.Domain, Server: tx.GTID.Server}] = tx.GTID.Seq
	}
	return state.String()
}

func (l log) position() mysql.GTIDPos {
	pos := mysql.GTIDPos{}
	for _, tx := range l {
		pos[tx.GTID.Domain] = tx.GTID
	}
	return pos
}

// file encodes a binary log without checksums.
func (l log) file() []byte {
	le, data := binary.LittleEndian, []byte("\xfebin")
	event := func(tx binlog.Transaction, kind byte, body []byte) {
		data = le.AppendUint32(append(le.AppendUint32(data, uint32(tx.Time.Unix())), kind), tx.GTID.Server)
		data = slices.Concat(le.AppendUint32(data, uint32(19+len(body))), make([]byte, 6), body)
	}
	event(binlog.Transaction{}, 15, make([]byte, 5))
	for _, tx := range l {
		if tx.Incident {
			event(tx, 26, nil)
		}
		event(tx, 162, append(le.AppendUint32(le.AppendUint64(nil, tx.GTID.Seq), tx.GTID.Domain), 0))
		event(tx, 16, make([]byte, 8))
	}
	return data
}

// world writes an archive for any story.
type world struct {
	*testing.T
	dir     string
	archive backup.Archive
	now     time.Time
	domain  uint32
	doubts  []string       // of the last call of replayed
	saved   map[string]log // the content of MySQL's backups

	committed map[binlog.Transaction]time.Time // see misdate
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, dir: t.TempDir(), now: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), committed: map[binlog.Transaction]time.Time{}}
	storage, err := store.Open(store.Config{Location: w.dir})
	w.must(err)
	w.archive = backup.Archive{Store: storage, Group: "g"}
	return w
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) tick() time.Time {
	w.now = w.now.Add(time.Second)
	return w.now
}

// put stores bytes as they are, and other values as JSON.
func (w *world) put(key string, v any) {
	data, raw := v.([]byte)
	if !raw {
		data, _ = json.Marshal(v)
	}
	path := filepath.Join(w.dir, "g", key)
	w.must(os.MkdirAll(filepath.Dir(path), 0o700))
	w.must(os.WriteFile(path, data, 0o600))
}

func (w *world) write(l log, server uint32, n int) log {
	for l = slices.Clone(l); n > 0; n-- {
		l = append(l, binlog.Transaction{GTID: mysql.GTID{Domain: w.domain, Server: server, Seq: l.position()[w.domain].Seq + 1}, Time: w.tick()})
	}
	return l
}

var encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))

// segment archives l[from:], and returns the key without its suffix. All files have the same name.
func (w *world) segment(server uint32, l log, from int) string {
	data, last := l[from:].file(), l[len(l)-1]
	s := backup.Segment{Log: fmt.Sprint(w.tick().Unix()), Server: fmt.Sprint("db", server), ServerID: server, File: "binlog.000001", To: int64(len(data)),
		Before: l[:from].state(), After: l.state(), FirstGTID: l[from].GTID.String(), LastGTID: last.GTID.String(), Transactions: len(l) - from,
		FirstTime: l[from].Time, LastTime: last.Time, Size: int64(len(data)), SHA256: fmt.Sprintf("%x", sha256.Sum256(data)), Archived: w.now}
	key := fmt.Sprintf("binlog/%s/%012d-%012d", s.Log, 0, s.To)
	w.put(key+".zst", encoder.EncodeAll(data, nil))
	w.put(key+".json", s)
	return key
}

// incident archives the manifest of an incident that follows l and ends its file.
func (w *world) incident(server uint32, l log) {
	s := backup.Segment{Log: fmt.Sprint(w.tick().Unix()), ServerID: server, To: 1, Before: l.state(), After: l.state(), Incident: true, FirstTime: w.now, Archived: w.now}
	w.put(fmt.Sprintf("binlog/%s/%012d-%012d.json", s.Log, 0, s.To), s)
}

func (w *world) backup(id string, l log) {
	w.put("full/"+id+".json", full.Manifest{ID: id, GTID: l.position().String(), Provenance: mysql.Provenance{State: l.state()}, Ended: w.tick(), Parts: 1})
	w.put("parts/"+id+"/00000000", []byte{})
}

func (w *world) mark(server uint32, l log) {
	w.put("primary.json", history.Mark{ServerID: server, State: l.state(), Time: w.tick()})
}

// collect returns the chosen backup, and the transactions in the relay log.
func (w *world) collect(target Target) (base string, l log, err error) {
	c, err := full.Skim(w.Context(), w.archive, target.AsOf)
	w.must(err)
	if target, err = target.Resolve(w.Context(), c); err != nil {
		return "", nil, err
	}
	p, err := newPlan(c, target)
	if err != nil {
		return "", nil, err
	}
	path := filepath.Join(w.dir, relayLog)
	defer os.Remove(path)
	if walk, _, err := p.collect(w.Context(), path); err != nil || walk.Transactions == 0 {
		return p.base.ID, nil, err
	}
	data, err := os.ReadFile(path)
	w.must(err)
	r, err := binlog.NewReader(bytes.NewReader(data))
	w.must(err)
	for tx, err := r.Next(); err != io.EOF; tx, err = r.Next() {
		w.must(err)
		l = append(l, binlog.Transaction{GTID: tx.GTID, Time: tx.Time})
	}
	return p.base.ID, l, nil
}
