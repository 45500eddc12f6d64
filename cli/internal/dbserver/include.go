package dbserver

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/tuning"
)

// findOptionDir chooses a directory if the server reads none, as with Oracle's and Percona's RPMs. It is a new one, because
// files that lie unread in my.cnf.d must stay unread.
func (p *Process) findOptionDir(args []string) (err error) {
	p.OptionDir, err = tuning.OptionDir(args)
	_, unreadable := errors.AsType[*fs.PathError](err)
	if err == nil || unreadable || slices.Contains(args, "--no-defaults") {
		return err
	}
	files := []string{"/etc/mysql/my.cnf", "/etc/my.cnf"} // the one that the server reads last comes first
	for _, arg := range args {
		if file, ok := strings.CutPrefix(arg, "--defaults-file="); ok {
			files = []string{file}
		}
	}
	for _, file := range files {
		if _, missing := os.Stat(file); missing == nil && filepath.IsAbs(file) {
			p.Includer, p.OptionDir = file, filepath.Join(file+".d", "zero")
			return nil
		}
	}
	return err
}

// Include makes the server read OptionDir. It appends, so that the file keeps its owner, mode and SELinux label.
func (p Process) Include() error {
	for _, dir := range []string{filepath.Dir(p.OptionDir), p.OptionDir} {
		err := os.Mkdir(dir, 0o755)
		if err == nil { // whatever the umask is, because no server or client starts without reading it
			err = errors.Join(os.Chmod(dir, 0o755), durable.SyncDir(filepath.Dir(dir)))
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	line := "\n!includedir " + p.OptionDir + "\n"
	text, err := os.ReadFile(p.Includer)
	if err != nil || strings.Contains(string(text), line) {
		return err
	}
	file, err := os.OpenFile(p.Includer, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteString("\n# Added by zeroctl. Keep this last." + line)
	return errors.Join(err, file.Sync(), file.Close())
}
