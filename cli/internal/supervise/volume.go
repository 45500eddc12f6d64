package supervise

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/containers"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/durable"
)

// Volume is the directory that outlives the container. The agent's and the server's files share it, so that they are lost together.
type Volume string

// plainPath needs no quotes in an option file or a shell, and leaves room for a socket's name.
var plainPath = regexp.MustCompile(`^/[\w./+-]{1,80}$`)

func (v Volume) path(name string) string { return filepath.Join(string(v), name) }
func (v Volume) agentDir() string        { return v.path("agent") }
func (v Volume) dataDir() string         { return v.path(containers.VolumeData) }
func (v Volume) stagingDir() string      { return v.path(containers.VolumeStaging) }
func (v Volume) firstMark() string       { return v.path(containers.VolumeFirst) }
func (v Volume) socket() string          { return v.path("run/mysqld.sock") }
func (v Volume) controlSocket() string   { return v.path("run/supervise.sock") }
func (v Volume) recordFile() string      { return v.path(containers.VolumeRecord) }
func (v Volume) serverOptions() string   { return v.path("conf/my.cnf") }
func (v Volume) baseOptions() string     { return v.path("conf/base.cnf") }
func (v Volume) restoredOptions() string { return v.path("conf/restored.cnf") }
func (v Volume) groupOptions() string    { return v.path("conf/group.d") }
func (v Volume) clientOptions() string   { return v.path("client/my.cnf") }

// record says whose data a volume holds. It is stored.
type record struct {
	CA       string       `json:"ca"` // the fingerprint of the group's replication CA
	Address  string       `json:"address"`
	Flavor   mysql.Flavor `json:"flavor"`
	ServerID string       `json:"serverId"`
}

// exists counts a file that cannot be examined, because unreadable is not absent.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// openVolume locks a volume that is new or this server's, and writes the files that the agent reads.
func (s *supervisor) openVolume() (io.Closer, error) {
	if err := s.checkVolume(); err != nil {
		return nil, err
	}
	for _, dir := range []string{"agent", "client", "conf/zero.d", "conf/group.d", "files", "run"} {
		if err := os.MkdirAll(s.Volume.path(dir), 0o700); err != nil {
			return nil, refuse("%w: mount a volume there to which user %d may write", err, os.Geteuid())
		}
	}
	lock, err := durable.Lock(s.Volume.path("run"))
	if err != nil {
		return nil, fmt.Errorf("lock the volume %s, which only one container may use: %w", s.Volume, err)
	}
	if err := errors.Join(agent.ForgetStop(s.Volume.agentDir()), s.Volume.markIfEmpty(), s.writeOptions()); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// checkVolume reads the record, and changes nothing.
func (s *supervisor) checkVolume() error {
	v := s.Volume
	if !plainPath.MatchString(string(v)) {
		return refuse("--volume %q: want an absolute path of up to 80 letters, digits and ./+-_", v)
	}
	want := record{CA: s.Secrets.ca.Fingerprint(), Address: s.Address, Flavor: s.Server.flavor(), ServerID: dbserver.NewServerID()}
	s.record = want
	found, err := durable.ReadJSON(v.recordFile(), &s.record)
	if err != nil {
		return refuse("%w: repair the volume, or mount an empty one", err)
	}
	empty, err := isEmpty(v.dataDir())
	switch has := s.record; {
	case err != nil:
		return refuse("%w: run the container as the user that owns the volume", err)
	case !found && !empty && !exists(v.restoreFile()):
		return refuse("the volume %s has database files that zero did not create or restore, and was left unchanged: mount an empty volume, and load a dump through a proxy", v)
	case has.CA != want.CA:
		return refuse("the volume %s belongs to another fleet, where it was %s, and was left unchanged: mount this server's volume or an empty one, or bring back the secrets (replication.ca) that it was made with", v, has.Address)
	case has.Address != want.Address:
		return refuse("the volume %s belongs to the server %s, and this is %s: mount this server's volume or an empty one, or correct --mysql", v, has.Address, want.Address)
	case has.Flavor != want.Flavor:
		return refuse("the volume %s has data of %s, which %s cannot open: go back to the former image", v, has.Flavor, want.Flavor)
	}
	return nil
}

// markIfEmpty tells the agent at once that the data is gone, so that a failover need not wait for the initialisation.
func (v Volume) markIfEmpty() error {
	if empty, err := isEmpty(v.dataDir()); !empty {
		return err
	}
	return errors.Join(os.MkdirAll(v.dataDir(), 0o700), markEmpty(v.dataDir()))
}

// markEmpty writes no temporary file, which would count as data if a crash left it there.
func markEmpty(dir string) error {
	return os.WriteFile(filepath.Join(dir, mysql.EmptyMark), nil, 0o600)
}

// isEmpty reports whether a data directory has none of a server's files.
func isEmpty(dir string) (bool, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return err == nil && (len(entries) == 0 || len(entries) == 1 && entries[0].Name() == mysql.EmptyMark), err
}
