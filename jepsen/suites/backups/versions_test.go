package backups

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// lockedBucket starts another S3 server. Its bucket keeps versions, and nobody can remove one for a day.
func (s *scene) lockedBucket() (store.Config, *minio.Client) {
	address, objects, versions := s.at(s3Host, s3Port+1), s.path("locked-objects"), s.path("versions")
	s.must(os.Mkdir(objects, 0o700))
	s.must(os.Mkdir(versions, 0o700))
	s.start(s3Host, fleet.ProcConfig{
		Name: "locked", Path: peer(s.T, "versitygw"), Env: []string{"ROOT_ACCESS_KEY=" + accessKey, "ROOT_SECRET_KEY=" + secretKey},
		Args: []string{"--quiet", "--keep-alive", "--port", address, "posix", "--versioning-dir", versions, objects},
		Ready: func(ctx context.Context) error {
			c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err != nil {
				return err
			}
			return c.Close()
		},
	})
	admin, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(accessKey, secretKey, ""), Region: "us-east-1"})
	s.must(err)
	s.must(admin.MakeBucket(s.Context(), bucket, minio.MakeBucketOptions{ObjectLocking: true}))
	s.must(admin.SetObjectLockConfig(s.Context(), bucket, new(minio.Compliance), new(uint(1)), new(minio.Days)))
	return storageAt("http://" + address), admin
}

func (s *scene) keys(in store.Store, dir string) (keys []string) {
	s.Helper()
	objects, err := in.List(s.Context(), dir)
	s.must(err)
	for _, o := range objects {
		keys = append(keys, o.Key)
	}
	return keys
}

// lastSecond returns a time that separates all earlier writes from all later ones.
func (s *scene) lastSecond() time.Time {
	at, err := time.Parse(time.RFC3339, s.nextSecond())
	s.must(err)
	s.await(func() error { return expect(time.Since(at) > 50*time.Millisecond, "the file system's clock is coarse") })
	return at.Add(-time.Millisecond)
}

func TestLockedBucket(t *testing.T) {
	fleet.Variant(t, "TestStorage")
	s := newStorage(t, 0)
	cfg, admin := s.lockedBucket()
	ctx, storage := s.Context(), s.open(cfg)
	for _, size := range []int{0, 1, 5<<20 + 1} {
		s.roundTrip(storage, size)
	}
	s.must(store.PutJSON(ctx, storage, "g/mark", "first"))
	s.must(store.PutJSON(ctx, storage, "g/kept", "kept"))
	s.lastSecond()
	s.must(store.PutJSON(ctx, storage, "g/mark", "second"))
	cfg.VersionsAt = s.lastSecond()
	s.must(store.PutJSON(ctx, storage, "g/mark", "third"))
	s.must(store.PutJSON(ctx, storage, "g/later", "later"))
	s.must(storage.Delete(ctx, "g/kept"))
	s.must(storage.Delete(ctx, "g/mark"))
	s.must(expect(slices.Equal(s.keys(storage, ""), []string{"g/later"}), "the bucket has %v", s.keys(storage, "")))
	for o := range admin.ListObjectsIter(ctx, bucket, minio.ListObjectsOptions{Prefix: "g/later", WithVersions: true}) {
		s.must(o.Err)
		s.must(expect(admin.RemoveObject(ctx, bucket, o.Key, minio.RemoveObjectOptions{VersionID: o.VersionID}) != nil, "the bucket locks nothing"))
	}

	past, text := s.open(cfg), ""
	s.must(store.GetJSON(ctx, past, "g/mark", &text))
	s.must(expect(text == "second" && slices.Equal(s.keys(past, ""), []string{"g/kept", "g/mark"}), "the past has %q and %v", text, s.keys(past, "")))
	s.is(store.GetJSON(ctx, past, "g/later", &text), store.ErrNotFound)
	s.is(past.Delete(ctx, "g/later"), store.ErrDenied)

	watching, stop := context.WithTimeout(ctx, patience)
	store.WatchVersions(watching, storage, func(alarm string) { text = alarm; stop() })
	stop()
	s.must(expect(strings.Contains(text, "keeps old versions"), "the alarm is %q", text))
}

func TestArchiveInALockedBucket(t *testing.T) {
	onlyLong(t)
	s := newScene(t, 1)
	cfg, _ := s.lockedBucket()
	storage, endpoint := s.open(cfg), "--s3-endpoint="+cfg.Endpoint
	s.archive = backup.Archive{Store: storage, Group: group}
	s.must(os.WriteFile(s.path("credentials"), []byte("[default]\naws_access_key_id="+accessKey+"\naws_secret_access_key="+secretKey+"\n"), 0o600))
	flags := []string{
		"--backup-s3-endpoint=" + cfg.Endpoint, "--backup-continuous", "--backup-retention=1ms", "--backup-retention-confirmed=1ms",
		"--backup-s3-access-key-id=", "--backup-s3-secret-key-ref=", "--backup-s3-credentials=file", "--backup-s3-credentials-from=" + s.path("credentials"),
	}
	s.must(s.agents[0].Restart(s.Context(), flags...))
	s.healthy()
	stop := s.tally(0)
	s.step("expiry", func(s *scene) {
		s.fullBackup()
		first := s.keys(storage, group+"/parts")[0]
		s.fullBackup()
		s.await(func() error {
			return expect(!slices.Contains(s.keys(storage, group+"/parts"), first), "%s stays", first)
		})
	})
	s.step("a merge", func(s *scene) {
		s.await(func() error { return expect(len(s.keys(storage, group+"/binlog")) > 20, "too few segments") })
		before := s.keys(storage, group+"/binlog")
		const large = "SET STATEMENT binlog_format=ROW FOR INSERT INTO app.large VALUES (REPEAT('x', 11 << 20))"
		s.sql(0, "CREATE TABLE app.large (data LONGBLOB)", large, large, large)
		small := before[len(before)-2]
		s.await(func() error {
			return expect(!slices.Contains(s.keys(storage, group+"/binlog"), small), "%s stays", small)
		})
	})
	s.awaitFinding("archive-versions")
	s.step("somebody deletes the archive", func(s *scene) {
		stop()
		s.archived(0)
		s.must(s.agents[0].Kill())
		want, at := s.momentOf(s.dbs[0]), "--s3-versions-at="+s.lastSecond().Format(time.RFC3339Nano)
		for _, key := range s.keys(storage, "") {
			s.must(storage.Delete(s.Context(), key))
		}
		result := s.zeroctl(s.backupArgs("verify", endpoint)...)
		s.must(expect(result.Code != 0, "%+v", result))
		s.fromStorage(new(any), "verify", endpoint, at)
		s.restores(want, endpoint, at)
	})
	s.step("the group begins a new archive", func(s *scene) {
		s.must(s.agents[0].Start(s.Context(), flags...))
		s.healthy()
		s.tally(0)
		s.fullBackup()
		s.awaitZeroctl(s.backupArgs("verify", endpoint)...)
	})
}
