package fullcopy

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/wait"
)

const stall = 20 * time.Second

// stalling takes its first write late, and notes whether the locks waited for it.
type stalling struct {
	got      []byte
	err      error
	spooling atomic.Bool
	harmless bool
}

func (s *stalling) Spooling(on bool) { s.spooling.Store(on) }

func (s *stalling) Write(p []byte) (int, error) {
	if s.got == nil {
		<-time.After(stall)
		s.harmless = s.spooling.Load()
	}
	s.got = append(s.got, p...)
	return len(p), s.err
}

func TestAStallUnderLocks(t *testing.T) {
	for name, c := range map[string]struct {
		bytes int
		err   error
		locks time.Duration
	}{"fits": {4000, nil, spoolAfter}, "overflows": {20000, nil, stall}, "fails later": {4000, io.ErrClosedPipe, spoolAfter}} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				to, data, began := &stalling{err: c.err}, testkit.RandomBytes(name, c.bytes), time.Now()
				s := &spool{to: to, size: 4096}
				s.Hurry()
				for p := range slices.Chunk(slices.Clone(data), 300) {
					if _, err := s.Write(p); err != nil {
						t.Error(err)
					}
					clear(p)
				}
				locks, err := time.Since(began), s.finish(nil)
				if locks != c.locks || to.harmless != (locks < stall) || !errors.Is(err, c.err) || err == nil && !bytes.Equal(to.got, data) {
					t.Errorf("locks for %s, harmless %t, %d bytes: %v", locks, to.harmless, len(to.got), err)
				}
			})
		})
	}
}

// stuck takes nothing from the start of the locks until resume returns.
type stuck struct {
	got      []byte
	spooling atomic.Bool
	resume   func()
}

func (s *stuck) Spooling(bool) { s.spooling.Store(true) }

func (s *stuck) Write(p []byte) (int, error) {
	if s.spooling.Load() {
		s.resume()
	}
	s.got = append(s.got, p...)
	return len(p), nil
}

func TestLocksEndWhileTheWriterStalls(t *testing.T) {
	simnet.RealTime(t, "a MariaDB server")
	testkit.Need(t, "mariadb-backup", "mbstream")
	db, dir := testkit.StartServer(t, testkit.ServerConfig{}), t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var locked error
	to := &stuck{resume: sync.OnceFunc(func() {
		const begun = "SELECT variable_value >= 3 FROM information_schema.global_status WHERE variable_name = 'Com_backup'"
		for answer := ""; locked == nil && answer != "1"; wait.Sleep(ctx, look) {
			answer, locked = db.Value(ctx, begun)
		}
		locked = errors.Join(locked, db.Exec(ctx, "BACKUP STAGE START", "BACKUP STAGE END")) // waits for another backup's end
	})}
	login := mariabackup.Login{Socket: db.Socket(), User: "root", Password: func() (string, error) { return "", nil }}
	_, err := Stream(ctx, timeline{time.Now(), []mysql.TemporaryTables{{}}}, login, to, hclog.NewNullLogger())
	if err = errors.Join(err, locked, mariabackup.Extract(ctx, bytes.NewReader(to.got), dir), mariabackup.Prepare(ctx, dir)); err != nil || !to.spooling.Load() {
		t.Fatalf("spooled %t: %v", to.spooling.Load(), err)
	}
}
