package rpc

import (
	"fmt"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/clone"
	"github.com/zerokeeper/zero/agent/mysql"
)

const (
	callClone  = "/CloneService/Clone"
	callBackup = "/BackupBinlogService/FlushAndBackupBinlog"
	callFlush  = "/BackupBinlogService/FlushBinlog"
	callCancel = "/TaskService/CancelClone"
	callStatus = "/TaskService/CloneStatus"
	callCheck  = "/grpc.health.v1.Health/Check"
	callWatch  = "/grpc.health.v1.Health/Watch"
)

func admitted(t *testing.T) *rig {
	r := start(t, Access{Token: func() (string, error) { return "t", nil }})
	r.token = "t"
	return r
}

// The bytes are what a client of moco-agent sends.
func TestWire(t *testing.T) {
	r := admitted(t)
	const bucket = "\x22\x01b\x2a\x02eu\x32\x01k\x3a\x01s" // fields 4 to 7
	at := func(endpoint string) *store.Config {
		return &store.Config{Location: "s3://b", Endpoint: endpoint, Region: "eu", AccessKeyID: "k", SecretAccessKey: "s"}
	}
	for _, c := range []struct {
		method, message string
		code            codes.Code
		want            []any
	}{
		{callClone, "\x12\x03db2\x18\xea\x19", codes.OK, []any{clone.Request{Donor: "db2:3306"}, "wait for c1"}},
		{callClone, "\x08\x01\x12\x03db2", codes.OK, []any{clone.Request{External: true}, "wait for c1"}},
		{callClone, "\xa0\x06\x01\xa8\x06\x01\xb2\x06\x01x", codes.OK, []any{clone.Request{ID: "x", Force: true}}},
		{callClone, "\x12\x03db2", codes.InvalidArgument, nil},
		{callClone, "\x12\x03db", codes.Internal, nil},
		{callClone, strings.Repeat("\x08\x01", maxMessage), codes.ResourceExhausted, nil},
		{callBackup, "\x0a\x02id\x12\x02s3\x18\xa8\x46" + bucket, codes.OK, []any{"id", at("http://s3:9000")}},
		{callBackup, "\x0a\x02id\x12\x03::1\x18\xbb\x03" + bucket, codes.OK, []any{"id", at("https://[::1]:443")}},
		{callBackup, "\x0a\x02id", codes.OK, []any{"id", (*store.Config)(nil)}},
		{callBackup, "\x0a\x02id\x12\x02s3\x22\x01b", codes.InvalidArgument, nil},
		{callBackup, "\x0a\x02id\x12\x09http://s3" + bucket, codes.InvalidArgument, nil},
		{callFlush, "", codes.OK, []any{false}},
		{callFlush, "\x08\x01", codes.OK, []any{true}},
		{callCancel, "\x0a\x01x", codes.OK, []any{"cancel x"}},
	} {
		r.call(c.code, c.method, c.message)
		if got := r.noted(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s %.40q asked for %+v, want %+v", c.method, c.message, got, c.want)
		}
	}
}

func TestFailuresReachTheCaller(t *testing.T) {
	r := admitted(t)
	for cause, code := range map[error]codes.Code{
		clone.ErrBusy: codes.ResourceExhausted, clone.ErrNotEmpty: codes.FailedPrecondition, backup.ErrIDTaken: codes.InvalidArgument, net.ErrClosed: codes.Internal,
	} {
		r.locked(func() { r.fail = fmt.Errorf("the detail: %w", cause) })
		for _, method := range []string{callClone, callBackup, callFlush, callCancel} {
			if _, meta := r.call(code, method, ""); !strings.Contains(meta.Get("Grpc-Message"), "the detail") {
				t.Errorf("%s: %v", method, meta)
			}
		}
	}
}

func TestHealth(t *testing.T) {
	r := start(t, Access{})
	watch, err := r.send(callWatch, "")
	ok(t, err)
	defer watch.Body.Close()
	for _, c := range []struct {
		Health
		answer, reason string
	}{
		{Health{}, "", "cannot read"},
		{Health{Cloning: true}, "\x08\x02", "hasIOThreadError=false, hasSQLThreadError=false, isUnderCloning=true"},
		{Health{Known: true}, "\x08\x01", "hasIOThreadError=false, hasSQLThreadError=false, isUnderCloning=false"},
		{Health{Known: true, Threads: mysql.Threads{SQLError: true}}, "\x08\x02", "hasIOThreadError=false, hasSQLThreadError=true, isUnderCloning=false"},
	} {
		r.locked(func() { r.health = c.Health })
		answer, meta := r.call(codes.OK, callCheck, "")
		if watched := r.receive(watch); answer != c.answer || watched != c.answer || !strings.Contains(meta.Get(reasonKey), c.reason) {
			t.Errorf("%+v: Check %q, Watch %q, %v", c.Health, answer, watched, meta)
		}
	}
	r.call(codes.NotFound, callCheck, "\x0a\x01x")
}

func TestReflection(t *testing.T) {
	answer, _ := start(t, Access{}).call(codes.OK, "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", "\x22\x0cCloneService")
	if !strings.Contains(answer, "donor_host") {
		t.Errorf("the file of CloneService: %q", answer)
	}
}

// A restart of the agent must not outlast the lease.
func TestStopWaitsForNoCaller(t *testing.T) {
	r := start(t, Access{})
	watch, err := r.send(callWatch, "")
	ok(t, err)
	defer watch.Body.Close()
	began := time.Now()
	silent, err := net.Dial("tcp", r.address)
	ok(t, err)
	defer silent.Close()
	_, err = silent.Read(make([]byte, 1))
	ok(t, err)
	r.stop()
	if time.Since(began) >= handshake {
		t.Error("the stop waited for a silent caller")
	}
}
