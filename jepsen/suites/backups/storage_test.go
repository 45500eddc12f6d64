package backups

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func (s *scene) is(err, want error) {
	s.Helper()
	if !errors.Is(err, want) {
		s.Fatalf("got %v, want %v", err, want)
	}
}

func (s *scene) roundTrip(storage store.Store, size int) {
	s.Helper()
	data, key := testkit.RandomBytes(s.Name(), size), "dir/"+store.Name("a b+ü/%")
	s.must(storage.Put(s.Context(), key, bytes.NewReader(data)))
	r, err := storage.Get(s.Context(), key)
	s.must(err)
	defer r.Close()
	got, err := io.ReadAll(r)
	s.must(errors.Join(err, expect(bytes.Equal(got, data), "%d bytes came back as %d others", size, len(got))))
	objects, err := storage.List(s.Context(), "dir")
	s.must(expect(len(objects) == 1 && objects[0].Key == key && objects[0].Size == int64(size), "listed %v, %v", objects, err))
	s.must(storage.Delete(s.Context(), key))
	s.must(storage.Delete(s.Context(), key))
}

func TestStorage(t *testing.T) {
	const part = 5 << 20
	s := newStorage(t, 0)
	cfg := storageAt(s.relay.url)
	cfg.Location += "/some/prefix/"
	storage := s.open(cfg)
	s.step("sizes", func(s *scene) {
		for _, size := range []int{0, 1, part, part + 1} {
			s.roundTrip(storage, size)
		}
	})
	s.step("a broken source stores nothing", func(s *scene) {
		for _, size := range []int64{10, part + 10} {
			source := io.MultiReader(io.LimitReader(rand.Reader, size), iotest.ErrReader(io.ErrUnexpectedEOF))
			s.is(storage.Put(s.Context(), "cut", source), io.ErrUnexpectedEOF)
			_, err := storage.Get(s.Context(), "cut")
			s.is(err, store.ErrNotFound)
		}
	})
	s.step("a download resumes", func(s *scene) {
		s.relay.set(http.MethodGet, "/dir/", cutDownload(100_000))
		s.roundTrip(storage, 1<<20)
	})
	s.step("TLS and virtual hosts", func(s *scene) {
		// Only this run's mount namespace sees the names.
		s.must(os.WriteFile(s.path("hosts"), []byte("127.0.0.1 localhost s3.test backups.s3.test\n"), 0o644))
		s.must(unix.Mount(s.path("hosts"), "/etc/hosts", "", unix.MS_BIND, ""))
		defer unix.Unmount("/etc/hosts", unix.MNT_DETACH)
		cert := testkit.Issue(s, testkit.CertificateConfig{Name: "s3", Hosts: []string{"backups.s3.test"}})
		s.must(cert.Write(s.path("cert.pem"), s.path("key.pem")))
		s.startS3("tls", fault.Driver, "127.0.0.1:7443", "--cert", s.path("cert.pem"), "--key", s.path("key.pem"), "--virtual-domain", "s3.test")
		cfg := storageAt("https://s3.test:7443")
		cfg.VirtualHost = true
		_, err := s.open(cfg).List(s.Context(), "")
		s.must(expect(err != nil && strings.Contains(err.Error(), "unknown authority"), "without the CA: %v", err))
		cfg.CAFile = s.path("cert.pem")
		s.roundTrip(s.open(cfg), part+1)
	})
	s.step("a full directory", func(s *scene) {
		dir := s.TempDir()
		s.must(unix.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"))
		defer unix.Unmount(dir, unix.MNT_DETACH)
		small := s.open(store.Config{Location: dir})
		s.is(small.Put(s.Context(), "dir/large", io.LimitReader(rand.Reader, 1<<20)), store.ErrFull)
		s.roundTrip(small, 60_000)
	})
}
