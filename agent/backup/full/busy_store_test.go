package full_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/mysql"
)

// What continuous mode leaves of 200 GB a day in files of 1 GiB. TestBusyFile in package backup holds the writer to it.
const (
	rate         = 2_314_815 // bytes a second
	segmentSpan  = 15        // seconds
	fileSegments = 31
	fileSpan     = fileSegments * segmentSpan
	segmentBytes = segmentSpan * rate
	partBytes    = 4 << 20
)

func second(n int) time.Time { return time.Date(2020, 1, 1, 0, 0, n, 0, time.UTC) }

// busyStore computes the archive of three busy servers on demand, and counts the requests. Transaction n commits in second n.
type busyStore struct {
	mySQL bool
	parts int      // of each full backup
	logs  []string // the directories, sorted

	mu      sync.Mutex
	written map[string][]byte
	deleted map[string]bool

	pages, gets, downloads, deletes atomic.Int64
}

func newBusyStore(mySQL bool, seconds, backupEvery, parts int) *busyStore {
	s := &busyStore{mySQL: mySQL, parts: parts, written: map[string][]byte{}, deleted: map[string]bool{}}
	for file := range seconds / fileSpan {
		for server := 1; server <= 3; server++ {
			s.logs = append(s.logs, fmt.Sprintf("g/binlog/%s-%d-binlog.%06d-0123456789ab", second(fileStart(server, file)).Format("20060102T150405Z"), server, file))
		}
	}
	end := fileStart(1, seconds/fileSpan)
	for n := 100; n < end; n += backupEvery {
		m := full.Manifest{Format: 1, ID: fmt.Sprintf("b%08d", n), GTID: s.state(n), Provenance: mysql.Provenance{State: s.state(n)},
			Started: second(n), Ended: second(n + 1), Parts: parts, Stored: int64(parts) * partBytes}
		if mySQL {
			m.Format, m.Version = backup.MySQLFormat, "8.4.2"
		}
		s.written["g/full/"+m.ID+".json"], _ = json.Marshal(m)
	}
	s.written["g/primary.json"], _ = json.Marshal(history.Mark{ServerID: 1, ServerUUID: s.uuid(1), State: s.state(end), Time: second(end + 1)})
	slices.Sort(s.logs)
	return s
}

// fileStart gives each server other borders between its segments.
func fileStart(server, file int) int { return 20 - 4*server + file*fileSpan }

func (s *busyStore) uuid(server int) string {
	if !s.mySQL {
		return ""
	}
	return fmt.Sprintf("%02x000000-0000-0000-0000-000000000000", server)
}

func (s *busyStore) state(n int) string {
	if s.mySQL {
		return s.uuid(1) + ":1-" + strconv.Itoa(n)
	}
	return "0-1-" + strconv.Itoa(n)
}

// binlog encodes the transactions of the segment that follows a second.
func (s *busyStore) binlog(after int) []byte {
	le, data := binary.LittleEndian, append(make([]byte, 0, 2048), "\xfebin"...)
	event := func(at time.Time, kind byte, body []byte) {
		data = le.AppendUint32(append(le.AppendUint32(data, uint32(at.Unix())), kind), 1)
		data = append(append(le.AppendUint32(data, uint32(19+len(body))), 0, 0, 0, 0, 0, 0), body...)
	}
	event(second(after), 15, make([]byte, map[bool]int{false: 5, true: 104}[s.mySQL]))
	for n := after + 1; n <= after+segmentSpan; n++ {
		body, at := [50]byte{1: 1}, second(n)
		if s.mySQL {
			le.PutUint64(body[17:], uint64(n))
			le.PutUint64(body[42:], uint64(at.UnixMicro()))
			body[49] = 19 + 50 + 19 + 8
			event(at, 33, body[:])
		} else {
			le.PutUint64(body[:], uint64(n))
			event(at, 162, body[:13])
		}
		event(at, 16, body[:8])
	}
	return data
}

var encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<10))

func (s *busyStore) segment(key string) []byte {
	log := path.Base(path.Dir(key))
	server := int(log[17] - '0')
	file, _ := strconv.Atoi(log[26:32])
	from, _ := strconv.Atoi(path.Base(key)[:12])
	n := fileStart(server, file) + from/rate
	data, last := s.binlog(n), n+segmentSpan
	if strings.HasSuffix(key, ".zst") {
		s.downloads.Add(1)
		return encoder.EncodeAll(data, nil)
	}
	m := backup.Segment{Format: 1, Log: log, Server: fmt.Sprintf("db%d:3306", server), ServerID: uint32(server), ServerUUID: s.uuid(server), File: log[19:32],
		From: int64(from), To: int64(from + segmentBytes), Before: s.state(n), After: s.state(last), FirstGTID: s.state(n + 1), LastGTID: s.state(last),
		Transactions: segmentSpan, FirstTime: second(n + 1), LastTime: second(last), Archived: second(last + 1),
		Size: int64(len(data)), Stored: partBytes, SHA256: fmt.Sprintf("%x", sha256.Sum256(data))}
	if s.mySQL {
		m.Format, m.Outline = backup.MySQLFormat, fmt.Sprintf("%s:%d-%d@1@%d@%d", s.uuid(1), n+1, last, m.FirstTime.UnixMicro(), m.LastTime.UnixMicro())
	}
	data, _ = json.Marshal(m)
	return data
}

// segmentNames are the objects of every file.
var segmentNames = func() (names []string) {
	for i := range fileSegments {
		name := fmt.Sprintf("/%012d-%012d", i*segmentBytes, (i+1)*segmentBytes)
		names = append(names, name+".json", name+".zst")
	}
	return names
}()

// keys returns the sorted keys with a prefix. With dirs, each binary log is one key that ends in a slash.
func (s *busyStore) keys(prefix string, dirs bool) (keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.written {
		keys = append(keys, key)
	}
	if dir, page := path.Split(prefix); strings.HasPrefix(dir, "g/parts/") {
		first, _ := strconv.Atoi((page + "00000000")[:8])
		last, _ := strconv.Atoi((page + "99999999")[:8])
		for n := first; n <= min(last, s.parts-1); n++ {
			keys = append(keys, fmt.Sprintf("%s%08d", dir, n))
		}
	}
	i, _ := slices.BinarySearch(s.logs, strings.TrimSuffix(prefix, "/"))
	for ; i < len(s.logs) && strings.HasPrefix(s.logs[i]+"/", prefix); i++ {
		for _, name := range segmentNames {
			if dirs && !s.deleted[s.logs[i]+name] {
				keys = append(keys, s.logs[i]+"/")
				break
			}
			keys = append(keys, s.logs[i]+name)
		}
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return s.deleted[key] || !strings.HasPrefix(key, prefix) })
	slices.Sort(keys)
	return slices.Compact(keys)
}

func (s *busyStore) list(prefix string, dirs bool) (objects []store.Object) {
	for _, key := range s.keys(prefix, dirs) {
		objects = append(objects, store.Object{Key: key, Size: partBytes, Modified: second(0)})
	}
	s.pages.Add(int64(1 + (len(objects)-1)/1000))
	return objects
}

func (s *busyStore) List(_ context.Context, dir string) ([]store.Object, error) {
	return s.list(dir+"/", false), nil
}

func (s *busyStore) ListDir(_ context.Context, dir string) (_ []store.Object, dirs []string, _ error) {
	for _, o := range s.list(dir+"/", true) {
		dirs = append(dirs, path.Dir(o.Key))
	}
	return nil, slices.Compact(dirs), nil
}

func (s *busyStore) ListPrefixes(ctx context.Context, dir string, prefixes []string, visit store.Visitor) error {
	for i, prefix := range prefixes {
		if err := visit(ctx, i, s.list(dir+"/"+prefix, false)); err != nil {
			return err
		}
	}
	return nil
}

func (s *busyStore) Get(_ context.Context, key string) (io.ReadCloser, error) {
	s.gets.Add(1)
	s.mu.Lock()
	data, deleted := s.written[key], s.deleted[key]
	s.mu.Unlock()
	if deleted || data == nil && !strings.HasPrefix(key, "g/binlog/") {
		return nil, store.ErrNotFound
	} else if data == nil {
		data = s.segment(key)
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

func (s *busyStore) Put(_ context.Context, key string, r io.Reader) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.deleted, key)
	s.written[key], err = io.ReadAll(r)
	return err
}

func (s *busyStore) DeleteBatch(_ context.Context, keys []string) error {
	s.deletes.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		s.deleted[key] = true
	}
	return nil
}

func (s *busyStore) Delete(ctx context.Context, key string) error {
	return s.DeleteBatch(ctx, []string{key})
}
func (s *busyStore) String() string { return "busy" }
func (s *busyStore) Close() error   { return nil }

// ServeHTTP is a distant bucket named "busy" that forgets writes. A page of a listing takes 100 ms, and all else 20 ms.
func (s *busyStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if q := r.URL.Query(); q.Has("list-type") {
		<-time.After(100 * time.Millisecond)
		s.servePage(w, q.Get("prefix"), q.Get("continuation-token"), q.Get("delimiter") != "")
		return
	}
	<-time.After(20 * time.Millisecond)
	w.Header().Set("Last-Modified", second(0).Format(http.TimeFormat))
	switch r.Method {
	case http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
	case http.MethodGet:
		if body, err := s.Get(r.Context(), strings.TrimPrefix(r.URL.Path, "/busy/")); err != nil {
			http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
		} else {
			_, _ = io.Copy(w, body) // the client reports a failure
		}
	}
}

func (s *busyStore) servePage(w io.Writer, prefix, token string, dirs bool) {
	s.pages.Add(1)
	from, _ := strconv.Atoi(token)
	keys := s.keys(prefix, dirs)[from:]
	fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>%d</NextContinuationToken>", len(keys) > 1000, from+1000)
	for _, key := range keys[:min(len(keys), 1000)] {
		if dirs {
			fmt.Fprintf(w, "<CommonPrefixes><Prefix>%s</Prefix></CommonPrefixes>", key)
		} else {
			fmt.Fprintf(w, "<Contents><Key>%s</Key><LastModified>2020-01-01T00:00:00.000Z</LastModified><ETag>%032d</ETag>"+
				"<Size>%d</Size><StorageClass>STANDARD</StorageClass></Contents>", key, 0, partBytes)
		}
	}
	fmt.Fprint(w, "</ListBucketResult>")
}
