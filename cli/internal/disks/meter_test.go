package disks

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

func TestCount(t *testing.T) {
	root := t.TempDir()
	var want api.VolumeContents
	for sum, names := range map[*int64][]string{
		&want.Tables:     {"data/ibdata1", "data/mysql.ibd", "data/undo_001", "data/app/t#P#p0.ibd", "data/binlog/t.ibd"},
		&want.BinaryLogs: {"data/logs/binlog.000001", "data/logs/zero-held-1-2-binlog.000001"},
		&want.RelayLogs:  {"data/db1-relay-bin.000002"},
		&want.OtherLogs:  {"data/ib_logfile0", "data/#innodb_redo/#ib_redo1", "log/error.log", "log/error.log.1.gz"},
		&want.OldData:    {"data.zero-clone/1/old/app/t.ibd", "data/logs/.zero-clone/1/old/binlog.000001"},
		&want.WorkFiles:  {"data/.zero-clone/2/new/ibdata1", "data.zero-backup/x", "agent/zero-drills-a/x", "data/app/#sql-alter-1.ibd", "sort"},
		new(int64):       {"data/dump.sql", "log/syslog", "agent/role.json"},
	} {
		for _, name := range names {
			path, content := filepath.Join(root, name), make([]byte, 8192)
			rand.Read(content)
			made := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
			info, err := os.Stat(path)
			if err := errors.Join(made, err); err != nil {
				t.Fatal(err)
			}
			*sum += allocated(info)
		}
	}
	sorting, err := os.Open(root + "/sort")
	if err := errors.Join(err, os.Remove(root+"/sort")); err != nil {
		t.Fatal(err)
	}
	defer sorting.Close()
	variables := map[string]string{"datadir": root + "/data/", "log_bin_basename": "logs/binlog", "log_error": root + "/log/error.log"}
	l := OfServer(variables, os.Getpid()).With(api.VolumeAgent, root+"/agent")
	if got := countFiles(t.Context(), l, read(root).device, l.places).VolumeContents; got != want {
		t.Errorf("got %v,\nwant %v", got, want)
	}
}

func TestHungAndUnwatchedVolumes(t *testing.T) {
	root := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l := Layout{}.With(api.VolumeData, root+"/1").With(api.VolumeBinlog, root+"/logs1").With(api.VolumeTmp, root+"/2").With(api.VolumeTmp, root+"/3")
		m := NewMeter(l, Unwatched{root + "/other3"})
		var hanging atomic.Int32
		m.read = func(dir string) reading {
			device := dir[len(dir)-1]
			if device == '2' {
				hanging.Add(1)
				<-t.Context().Done()
			}
			return reading{Usage: durable.Usage{UsedBytes: 94 * percent, FreeBytes: 6 * percent}, device: uint64(device), at: time.Now()}
		}
		go m.Run(t.Context())
		<-time.After(time.Minute)
		got := ""
		for _, v := range m.Report().Volumes {
			got += fmt.Sprintf("%s%v %s%s;", v.Name, v.Holds, v.Severity, v.Unknown)
		}
		if want := "data[data binlog] warning;tmp[tmp] the volume does not answer;tmp2[tmp] ;"; got != want || hanging.Load() != 1 {
			t.Errorf("got %q with %d hanging calls, want %q with one", got, hanging.Load(), want)
		}
	})
}

func BenchmarkCount100000Tables(b *testing.B) {
	root := b.TempDir()
	err := os.Mkdir(root+"/app", 0o700)
	for i := 0; i < 200_000 && err == nil; i++ { // .frm and .ibd
		err = os.WriteFile(fmt.Sprint(root, "/app/t", i), nil, 0o600)
	}
	if err != nil {
		b.Fatal(err)
	}
	l := Layout{}.With(api.VolumeData, root)
	for b.Loop() {
		b.ReportMetric(countFiles(b.Context(), l, read(root).device, l.places).pause().Seconds(), "s-pause")
	}
}
