package clone

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
)

// place is a directory whose entries a clone replaces.
type place struct {
	Dir  string   `json:"dir"`
	Work string   `json:"work"`           // on the same mount
	Logs []string `json:"logs,omitempty"` // in a directory of logs, only these move
	Stay []string `json:"stay,omitempty"` // in the data directory, these do not move
}

// places has the data directory first, and then the other directories with logs.
type places []place

var (
	numbered = regexp.MustCompile(`\.(\d{6,}(\.idx)?|index|state)$`)
	// No database's directory has a dot, a hyphen or a plus sign in its name.
	hostFile = regexp.MustCompile(`\.(cnf|pem|key|crt|enc|flag)$|^(mysql|mariadb)_upgrade_info$|^lost\+found$|^zero-held-`)
)

// moves reports whether an entry belongs to the server's data.
func (p place) moves(name string) bool {
	if len(p.Logs) > 0 {
		return slices.Contains(p.Logs, name) || slices.Contains(p.Logs, numbered.ReplaceAllString(name, ""))
	}
	return name != mariabackup.WorkDir && !slices.Contains(p.Stay, name) && !hostFile.MatchString(name)
}

func (p place) work(name string) string { return filepath.Join(p.Work, name) }

// placesOf chooses the directories for a new clone, and creates none.
func placesOf(l mysql.Layout, stateDir string) (places, error) {
	data, err := filepath.EvalSymlinks(l.DataDir)
	if err != nil {
		return nil, fmt.Errorf("the data directory: %w", err)
	}
	name := time.Now().UTC().Format("20060102T150405.000Z")
	ps := places{{Dir: data, Work: filepath.Join(workRoot(data), name)}}
	stay := append(slices.Clone(l.HostFiles), stateDir)
	for _, log := range l.Logs {
		stay = append(stay, filepath.Dir(log))
		dir, err := filepath.EvalSymlinks(filepath.Dir(log))
		if err != nil {
			return nil, fmt.Errorf("the directory of a log: %w", err)
		}
		switch i := slices.IndexFunc(ps, func(p place) bool { return p.Dir == dir }); {
		case i < 0:
			ps = append(ps, place{Dir: dir, Work: filepath.Join(dir, mariabackup.WorkDir, name), Logs: []string{filepath.Base(log)}})
		case i > 0:
			ps[i].Logs = append(ps[i].Logs, filepath.Base(log))
		}
	}
	for _, path := range stay {
		for _, dir := range slices.Compact([]string{l.DataDir, data}) {
			if inside, ok := strings.CutPrefix(path, dir+"/"); ok {
				entry, _, _ := strings.Cut(inside, "/")
				ps[0].Stay = append(ps[0].Stay, entry)
			}
		}
	}
	return ps, nil
}

// workRoot prefers a place beside the data directory, because the server lists every directory inside as a database.
func workRoot(data string) string {
	var own, parent unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, data, 0, unix.STATX_MNT_ID, &own) == nil &&
		unix.Statx(unix.AT_FDCWD, filepath.Dir(data), 0, unix.STATX_MNT_ID, &parent) == nil &&
		own.Mnt_id == parent.Mnt_id && own.Dev_major == parent.Dev_major && own.Dev_minor == parent.Dev_minor &&
		unix.Access(filepath.Dir(data), unix.W_OK) == nil {
		return data + mariabackup.WorkDir
	}
	return filepath.Join(data, mariabackup.WorkDir)
}
