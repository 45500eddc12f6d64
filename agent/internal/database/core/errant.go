package core

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/gtid"
)

// MaxSaved bounds the binary logs that SaveErrant copies, in bytes.
const MaxSaved = 8 << 30

// ErrTooMuchToSave is SaveErrant's refusal of more than MaxSaved.
var ErrTooMuchToSave = fmt.Errorf("they are spread over more than %d bytes of binary logs: save them by hand", int64(MaxSaved))

// SaveLogs makes the directory path, with a copy of the files that list names and with note in errant.txt. The directory
// appears only when it is complete. An existing one is kept.
func SaveLogs(ctx context.Context, path, note string, list func() ([]string, error)) error {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	files, err := list()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	tmp, err := os.MkdirTemp(filepath.Dir(path), ".errant-*")
	if err != nil {
		return err
	}
	if slices.ContainsFunc(files, encrypted) {
		note += "an encrypted file needs the server's present keys: zeroagent decrypt-binlog --file FILE --key-file KEYS\n"
	}
	err = copyAll(ctx, files, tmp)
	if err == nil {
		err = durable.Write(filepath.Join(tmp, "errant.txt"), []byte(note), 0o600) // also syncs the copies' names
	}
	if err == nil {
		err = os.Rename(tmp, path)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(tmp))
	}
	return durable.SyncDir(filepath.Dir(path)) // a clone may delete the originals next
}

func encrypted(path string) bool {
	log, err := atrest.Open(path, nil)
	if err == nil {
		_ = log.Close() // only read
	}
	return errors.Is(err, atrest.ErrKey)
}

// copyAll copies files and syncs them.
func copyAll(ctx context.Context, files []string, dir string) error {
	for _, name := range files {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := copyFile(name, filepath.Join(dir, filepath.Base(name))); err != nil {
			return err
		}
	}
	return nil
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}

// ErrErrantData is returned by TakeBack if an errant transaction carries data.
var ErrErrantData = errors.New("an errant transaction carries data")

// Harmless matches a FLUSH, which changes no data but is logged even on a read-only server. Clients may prefix
// comments.
var Harmless = regexp.MustCompile("(?is)^(use `[^`]*`; *)?(/\\*[^!M*][^*]*\\*/ *)*flush\\s")

// OwnWrites reports whether a replica's last logged transaction is local and ahead of replication.
// An unreadable position counts as such a write, so that TakeBack reads it again and reports the error.
// OwnWrites is false on MySQL, where only the source's set tells a local write from a replicated one.
func (s State) OwnWrites() bool {
	if s.Replication == nil || s.Flavor == MySQL {
		return false
	}
	logged, err1 := gtid.Parse(s.GTIDBinlogPos)
	applied, err2 := gtid.Parse(s.GTIDSlavePos)
	return err1 != nil || err2 != nil || !applied.Covers(logged.From(s.Origin()))
}

// Verb returns a statement's first two words. The rest may hold a secret.
func Verb(statement string) string {
	if _, after, found := strings.Cut(statement, "`; "); found && strings.HasPrefix(statement, "use `") {
		statement = after
	}
	words := strings.Fields(statement)
	return Clip(strings.ToUpper(strings.Join(words[:min(len(words), 2)], " ")))
}
