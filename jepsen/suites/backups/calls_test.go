package backups

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

type backupRequest = agentpb.FlushAndBackupBinlogRequest

// call invokes a method of an agent by its name on the wire.
func (s *scene) call(db int, method string, request, response any) error {
	conn, err := grpc.NewClient(s.at(firstDBHost+db, grpcPort), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	return conn.Invoke(metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+password), method, request, response)
}

// request names the storage behind the relay.
func (s *scene) request(id string) *backupRequest {
	relay := netip.MustParseAddrPort(strings.TrimPrefix(s.relay.url, "http://"))
	return &backupRequest{BackupId: id, BucketHost: relay.Addr().String(), BucketPort: int32(relay.Port()),
		BucketName: bucket, BucketRegion: "us-east-1", AccessKeyId: accessKey, SecretAccessKey: secretKey}
}

func (s *scene) tryBinlogBackup(db int, request *backupRequest) (*agentpb.BinlogJob, error) {
	var response agentpb.FlushAndBackupBinlogResponse
	err := s.call(db, "/BackupBinlogService/FlushAndBackupBinlog", request, &response)
	return response.Job, err
}

func (s *scene) binlogBackup(db int, id string) *agentpb.BinlogJob {
	s.Helper()
	job, err := s.tryBinlogBackup(db, s.request(id))
	s.must(err)
	return job
}

func (s *scene) startBinlogBackup(db int, id string) <-chan error {
	outcome := make(chan error, 1)
	go func() {
		_, err := s.tryBinlogBackup(db, s.request(id))
		outcome <- err
	}()
	return outcome
}

// backupFails checks the answer, and that no binary log was purged.
func (s *scene) backupFails(db int, request *backupRequest, code codes.Code, text string) {
	s.Helper()
	oldest := s.oldestLog(db)
	_, err := s.tryBinlogBackup(db, request)
	s.must(expect(status.Code(err) == code && strings.Contains(err.Error(), text), "got %v, want %v with %q", err, code, text))
	s.must(expect(s.oldestLog(db) == oldest, "%s was purged", oldest))
	s.Log(err)
}

func (s *scene) purge(db int) *agentpb.BinlogJob {
	s.Helper()
	var response agentpb.FlushBinlogResponse
	s.must(s.call(db, "/BackupBinlogService/FlushBinlog", &agentpb.FlushBinlogRequest{Delete: true}, &response))
	return response.Job
}

// purgeAll waits for the replicas' positions to reach the keeper.
func (s *scene) purgeAll(db int) {
	s.Helper()
	s.await(func() error {
		job := s.purge(db)
		return expect(job.Kept == "" && s.oldestLog(db) == s.currentLog(db), "purge: %v", job)
	})
}

// purgeKeeps waits until a purge gives the reason. No purge may remove file.
func (s *scene) purgeKeeps(db int, file, reason string) {
	s.Helper()
	s.await(func() error {
		job := s.purge(db)
		s.must(expect(s.oldestLog(db) <= file, "%s was purged", file))
		return expect(strings.Contains(job.Kept, reason), "purge: %v", job)
	})
}

func (s *scene) binlogStatus(db int) *agentpb.BinlogStatusResponse {
	s.Helper()
	var response agentpb.BinlogStatusResponse
	s.must(s.call(db, "/TaskService/BinlogStatus", &agentpb.BinlogStatusRequest{}, &response))
	return &response
}

func (s *scene) column(db int, query, name string) string {
	s.Helper()
	row, err := s.dbs[db].Row(s.Context(), query)
	s.must(err)
	return row[name]
}

func (s *scene) oldestLog(db int) string { return s.column(db, "SHOW BINARY LOGS", "Log_name") }

func (s *scene) currentLog(db int) string {
	s.Helper()
	end, err := s.dbs[db].BinlogEnd(s.Context())
	s.must(err)
	return end["File"]
}

// note commits a transaction, and returns its binary log file.
func (s *scene) note(db int) string {
	s.Helper()
	s.sql(db, "CREATE TABLE IF NOT EXISTS app.notes (id SERIAL, body LONGBLOB)", "INSERT INTO app.notes (body) VALUES (UUID())")
	return s.currentLog(db)
}

func (s *scene) binlogMetric(db int, name string) float64 {
	s.Helper()
	_, body, err := fleet.Get(s.Context(), s.agents[db].URL("/metrics"))
	s.must(err)
	_, rest, _ := strings.Cut(string(body), "\nzero_backup_binlog_"+name+" ")
	var value float64
	_, err = fmt.Sscan(rest, &value)
	s.must(err)
	return value
}

// segmentsOf returns a server's segments, without those that lie inside another.
func (s *scene) segmentsOf(db int) []backup.Segment {
	s.Helper()
	all, err := s.archive.Segments(s.Context())
	s.must(err)
	return slices.DeleteFunc(slices.Clone(all), func(a backup.Segment) bool {
		return a.Server != s.dbs[db].Addr() || slices.ContainsFunc(all, func(b backup.Segment) bool {
			return a != b && a.Log == b.Log && b.From <= a.From && a.To <= b.To
		})
	})
}

var gtidLine = regexp.MustCompile(`(?m)^#.*\tGTID (\d+-\d+-(\d+))`)

// archiveIsExact checks with mariadb-binlog that the server's segments hold each of its transactions once, in order.
func (s *scene) archiveIsExact(db int) {
	s.Helper()
	count, last := 0, ""
	sequence := func(segment backup.Segment) uint64 {
		first, err := mysql.ParseGTID(segment.FirstGTID)
		s.must(err)
		return first.Seq
	}
	segments := s.segmentsOf(db) // a reset can reverse two files of the same second
	slices.SortFunc(segments, func(a, b backup.Segment) int { return cmp.Compare(sequence(a), sequence(b)) })
	for _, segment := range segments {
		r, err := s.archive.Open(s.Context(), segment)
		s.must(err)
		data, err := io.ReadAll(r)
		r.Close()
		s.must(err)
		text, err := s.fleet.RunInput(s.Context(), string(data), "mariadb-binlog", "--no-defaults", "--verify-binlog-checksum", "--base64-output=decode-rows", "-")
		s.must(expect(err == nil && text.Code == 0, "mariadb-binlog: %s, %v", text.Stderr, err))
		found := gtidLine.FindAllStringSubmatch(text.Stdout, -1)
		for _, gtid := range found {
			count++
			s.must(expect(gtid[2] == strconv.Itoa(count), "%s follows %s", gtid[1], last))
			last = gtid[1]
		}
		s.must(expect(len(found) == segment.Transactions && found[0][1] == segment.FirstGTID && last == segment.LastGTID, "wrong manifest %+v", segment))
	}
	want := s.value(db, "SELECT @@gtid_binlog_pos")
	s.must(expect(last == want, "the archive ends at %q, the server at %q", last, want))
}
