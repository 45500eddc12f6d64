package backups

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// delayed returns an endpoint that holds each request for the returned time.
func (s *scene) delayed() (url string, delay *atomic.Int64) {
	listener, err := net.Listen("tcp", s.fleet.Host(fault.Driver).IP()+":0")
	s.must(err)
	delay = new(atomic.Int64)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(time.Duration(delay.Load()))
		s.relay.pass.ServeHTTP(w, r)
	})}}
	server.Start()
	s.Cleanup(server.Close)
	return server.URL, delay
}

// TestDistantBucket uses data that does not compress, because that makes the most requests.
func TestDistantBucket(t *testing.T) {
	onlyLong(t)
	const rows, row, far, least = 768, 2 << 20, 100 * time.Millisecond, 0.8
	s := newScene(t, 1)
	noise := make([]byte, row) // longer than the compressor's window
	rand.Read(noise)
	s.sql(0, "CREATE TABLE app.noise (data LONGBLOB)", fmt.Sprintf("INSERT INTO app.noise VALUES (x'%x')", noise))
	for range rows / 128 {
		s.sql(0, "SET STATEMENT sql_log_bin=0 FOR INSERT INTO app.noise SELECT data FROM (SELECT data FROM app.noise LIMIT 1) one, app.seq_1_to_128")
	}
	s.sql(0, "SET GLOBAL innodb_max_dirty_pages_pct=0")
	s.tally(0)
	url, delay := s.delayed()
	flags := []string{"--backup-s3-endpoint", url, "--backup-continuous"}
	s.must(s.agents[0].Restart(s.Context(), flags...))
	s.healthy()
	backUp := func(behind time.Duration) time.Duration {
		for _, dir := range []string{"full", "parts"} {
			s.must(os.RemoveAll(filepath.Join(s.bucketDir, group, dir)))
		}
		syscall.Sync()
		delay.Store(int64(behind))
		began := time.Now()
		s.fullBackup()
		took := time.Since(began)
		s.Logf("behind %v: stored and read back in %.1f s, at %.0f MiB/s", behind, took.Seconds(), rows*row/took.Seconds()/(1<<20))
		return took
	}
	near := backUp(0)
	distant := min(backUp(far), backUp(far))
	ratio := min(near, backUp(0)).Seconds() / distant.Seconds()
	s.Logf("the rate behind %v is %.2f of the rate without delay", far, ratio)
	if ratio < least {
		testkit.MissedSpeed(s, "less than %v", least)
	}
	s.checkAgentMemory()

	recipient, _ := s.keygen("key")
	s.must(s.agents[0].Restart(s.Context(), append(flags, "--backup-recipients", recipient)...))
	s.healthy()
	s.Log("with encryption:")
	backUp(far)
	s.checkAgentMemory()
}
