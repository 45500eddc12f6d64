package backups

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// byHand restores with MariaDB's programs alone, from local files. Its arguments are the directory, the stream and the binary logs.
// The server syncs no commit, as in a restore by zero.
const byHand = `set -eo pipefail; dir=$1 stream=$2; shift 2; mkdir "$dir"; PATH=$PATH:/usr/sbin
mbstream -x -C "$dir" <"$stream"
mariadb-backup --no-defaults --prepare --target-dir="$dir"
mariadbd --defaults-file="$dir/backup-my.cnf" --datadir="$dir" --socket="$dir/s" --tmpdir="$dir" --user="$(id -un)" --skip-networking \
	--innodb-flush-log-at-trx-commit=0 &
trap 'kill $!; wait' EXIT
until mariadb --no-defaults -uroot -S "$dir/s" -e 'DO 1' 2>/dev/null; do kill -0 $!; sleep 0.05; done
mariadb-binlog --no-defaults "$@" | mariadb --no-defaults -uroot -S "$dir/s"`

// TestRestoreSpeed compares a restore from S3 with the same work by hand.
func TestRestoreSpeed(t *testing.T) {
	onlyLong(t)
	fleet.Reserve(t, fleet.Machine)
	s := newScene(t, 1, "--backup-continuous")
	s.sql(0, "SET GLOBAL sync_binlog = 0, GLOBAL innodb_flush_log_at_trx_commit = 0")
	_, err := s.sysbench("prepare")
	s.must(err)
	s.sql(0, "SET sql_log_bin = 0", "CREATE TABLE app.bulk ENGINE=InnoDB SELECT k, REPEAT(c, 8) AS c FROM app.sbtest1, app.seq_1_to_4", "FLUSH LOCAL BINARY LOGS")
	s.fullBackup()
	log, err := s.dbs[0].Row(s.Context(), "SHOW MASTER STATUS")
	s.must(err)
	_, err = s.sysbench("--threads=4", "--time=0", "--events=20000", "run")
	s.must(err)
	s.archived(0)
	base := s.survey("list").Backups[0]
	stream, err := os.Create(s.path("stream"))
	s.must(err)
	s.must(errors.Join(base.Read(s.Context(), s.archive, func(r io.Reader) error { _, err := io.Copy(stream, r); return err }), stream.Close()))
	s.must(errors.Join(s.agents[0].Kill(), s.keeper.Kill(), s.dbs[0].Kill()))

	timed := func(work func()) time.Duration {
		syscall.Sync()
		start := time.Now()
		work()
		syscall.Sync()
		return time.Since(start).Round(10 * time.Millisecond)
	}
	bare := timed(func() {
		ctx, cancel := context.WithTimeout(s.Context(), 3*patience)
		defer cancel()
		result, err := s.fleet.Run(ctx, "bash", "-c", byHand, "bash", s.path("bare"), stream.Name(), filepath.Join(s.dbs[0].DataDir(), log["File"]))
		s.must(expect(err == nil && result.Code == 0, "by hand: %+v, %v", result, err))
	})
	var report restore.Report
	own := timed(func() { s.fromStorage(&report, "restore", "--dir", s.path("own"), "--owner", "root") })
	ratio := bare.Seconds() / own.Seconds()
	s.Logf("%d MiB and %d transactions: by hand %v, zeroctl %v, ratio %.2f", base.Size>>20, report.Transactions, bare, own, ratio)
	if ratio < 0.8 {
		s.Error("less than 0.8")
	}
}
