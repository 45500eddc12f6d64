package upstream

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/gtid"
)

var errPurged = errors.New("some of these transactions are purged from its binary logs, so only its tables have their rows")

// name is the same for the same transactions, so that the agent's next process finds the finished files.
func (j *saving) name() string {
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(j.shared.String()+" "+j.extra.String())))
}

// write saves the transactions as a binary log, and then as SQL. MySQL's image lacks the program for that, and there the
// binary log is the result.
func (j *saving) write(ctx context.Context, cfg Config) (string, error) {
	dir := statefile.ExtraWrites.In(cfg.Dir).Path()
	if err := errors.Join(os.MkdirAll(dir, 0o700), durable.SyncDir(cfg.Dir)); err != nil {
		return "", err
	}
	logs, basedir, err := listLogs(ctx, cfg.Database)
	if err != nil {
		return "", err
	}
	events, text := filepath.Join(dir, j.name()+".binlog"), filepath.Join(dir, j.name()+".sql")
	err = writeOnce(events, func(w io.Writer) error { return j.copy(ctx, w, logs, mysql.KeyFinder(ctx, cfg.Database)) })
	if err != nil {
		return "", err
	}
	program := child.Command{Name: "mariadb-binlog", Args: []string{"--no-defaults", "--verbose", events}, Log: new(child.Log)}
	if j.extra.IsMySQL() {
		program.Name = "mysqlbinlog"
	}
	if program.Path, err = exec.LookPath(filepath.Join(basedir, "bin", program.Name)); err != nil {
		program.Path, err = exec.LookPath(program.Name)
	}
	if err == nil {
		err = writeOnce(text, func(w io.Writer) error {
			program.Stdout = w
			return program.Run(ctx)
		})
	}
	if err != nil {
		cfg.Log.Warn("the extra transactions are saved only as a binary log: read it with "+program.Name+" -v", "file", events, "error", err)
		return events, ctx.Err()
	}
	return text, nil
}

// listLogs returns the paths of the binary logs, the oldest first, and the server's basedir.
func listLogs(ctx context.Context, db *mysql.Server) (paths []string, basedir string, _ error) {
	conn, end, err := mysql.AccountsOf(db).DialAgent(ctx)
	if err != nil {
		return nil, "", err
	}
	defer end()
	c := &Conn{Conn: conn}
	server, err := c.one(ctx, "SELECT @@basedir AS basedir, @@log_bin_basename AS base")
	if err != nil {
		return nil, "", err
	}
	logs, err := c.rows(ctx, "SHOW BINARY LOGS")
	for _, log := range logs {
		paths = append(paths, filepath.Join(filepath.Dir(server["base"]), log["Log_name"]))
	}
	return paths, server["basedir"], err
}

// writeOnce makes a durable file that only its owner can read, unless it exists.
func writeOnce(path string, fill func(io.Writer) error) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, durable.SyncDir(filepath.Dir(path)))
	}
	f, err := os.OpenFile(path+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	if err := errors.Join(fill(w), w.Flush(), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return errors.Join(os.Rename(f.Name(), path), durable.SyncDir(filepath.Dir(path)))
}

func readLog(path string, keys atrest.Finder, read func(*binlog.Reader) error) error {
	log, err := atrest.Open(path, keys)
	if err != nil {
		return err
	}
	defer log.Close()
	r, err := binlog.NewReader(log.All())
	if err == nil {
		err = read(r)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}

// ended reports whether err is a log's end. A crash may have torn the last transaction, which was then rolled back.
func ended(err error) bool { return err == io.EOF || errors.Is(err, binlog.ErrTruncated) }

// needed returns the logs from the newest one that has no extra transaction before it.
func (j *saving) needed(logs []string, keys atrest.Finder) ([]string, error) {
	for n, path := range slices.Backward(logs) {
		var before gtid.Set
		err := readLog(path, keys, func(r *binlog.Reader) error {
			if _, err := r.Peek(); err != nil && !ended(err) {
				return err
			}
			before = r.Before()
			return nil
		})
		if err != nil || j.shared.Covers(before.Position()) {
			return logs[n:], err
		}
	}
	return nil, errPurged
}

func (j *saving) wants(t binlog.Transaction) bool {
	if j.extra.IsMySQL() {
		return t.MySQL.In(j.extra)
	}
	return t.GTID.Seq > j.shared.Last(t.GTID.Domain).Seq
}

// copy writes one binary log with the extra transactions, and fails unless it has found them all.
func (j *saving) copy(ctx context.Context, w io.Writer, logs []string, keys atrest.Finder) error {
	logs, err := j.needed(logs, keys)
	if err != nil {
		return err
	}
	found := tally{last: mysql.GTIDState{}}
	for n, path := range logs {
		whole := 0 // transactions; they are counted first, so that no torn one is written
		err := readLog(path, keys, func(r *binlog.Reader) error {
			for ; ctx.Err() == nil; whole++ {
				t, err := r.Next()
				if ended(err) {
					return nil
				}
				if err != nil {
					return err
				}
				found.add(t, r.Initial())
			}
			return ctx.Err()
		})
		if err == nil {
			err = readLog(path, keys, func(r *binlog.Reader) error { return j.copyLog(ctx, w, r, whole, n == 0) })
		}
		if err != nil {
			return err
		}
	}
	if !found.has(j) {
		return errPurged
	}
	return nil
}

func (j *saving) copyLog(ctx context.Context, w io.Writer, r *binlog.Reader, transactions int, first bool) error {
	const magicBytes = 4
	header := r.Header() // of each file, because binlog_checksum may have changed
	if !first {
		header = header[magicBytes:]
	}
	_, err := w.Write(header)
	for ; transactions > 0 && err == nil && ctx.Err() == nil; transactions-- {
		_, err = r.Copy(w, j.wants)
	}
	return errors.Join(err, ctx.Err())
}

// tally is what the logs have.
type tally struct {
	mySQL binlog.Collector
	last  mysql.GTIDState
	// opening has the first transaction of each MariaDB domain about whose past the logs say nothing, as on a clone.
	opening []mysql.GTID
	domains []uint32
}

func (f *tally) add(t binlog.Transaction, before mysql.GTIDState) {
	if t.MySQL != (binlog.MySQLGTID{}) {
		f.mySQL.Add(t.MySQL)
		return
	}
	f.last[mysql.Origin{Domain: t.GTID.Domain, Server: t.GTID.Server}] = t.GTID.Seq
	if slices.Contains(f.domains, t.GTID.Domain) {
		return
	}
	f.domains = append(f.domains, t.GTID.Domain)
	if before.Set().Position().Last(t.GTID.Domain).Seq == 0 {
		f.opening = append(f.opening, t.GTID)
	}
}

func (f *tally) has(j *saving) bool {
	if j.extra.IsMySQL() {
		return f.mySQL.Set().Covers(j.extra)
	}
	late := func(first mysql.GTID) bool { return first.Seq > j.shared.Last(first.Domain).Seq+1 }
	return f.last.Set().Covers(j.extra) && !slices.ContainsFunc(f.opening, late)
}
