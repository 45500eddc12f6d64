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
	// Engines are the settings that name a separate directory. Only their engineFiles move.
	Engines []string `json:"engines,omitempty"`
}

// places has the data directory first, and then the other directories with logs or files of an engine.
type places []place

var (
	numbered = regexp.MustCompile(`\.(\d{6,}(\.idx)?|index|state)$`)
	// No database's directory has a dot, a hyphen or a plus sign in its name.
	hostFile = regexp.MustCompile(`\.(cnf|my|pem|key|crt|enc|flag)$|^(mysql|mariadb)_upgrade_info$|^lost\+found$|^zero-(held|unapplied)-`)
	// engineFiles matches the files that a setting moves out of the data directory.
	engineFiles = map[string]*regexp.Regexp{
		"innodb_data_home_dir":      regexp.MustCompile(`^(ibdata\d+|ibtmp1|ib_buffer_pool|#ib_\d+_\d+\.b?dblwr)$`),
		"innodb_log_group_home_dir": regexp.MustCompile(`^(ib_logfile\d+|#innodb_redo)$`),
		"innodb_undo_directory":     regexp.MustCompile(`^(undo_?\d{3}|.+\.ibu)$`),
		"aria_log_dir_path":         regexp.MustCompile(`^aria_log(_control|\.\d{8})$`),
	}
)

// moves reports whether an entry belongs to the server's data.
func (p place) moves(name string) bool {
	if len(p.Logs)+len(p.Engines) > 0 {
		return p.houses(name) || slices.Contains(p.Logs, name) || slices.Contains(p.Logs, numbered.ReplaceAllString(name, ""))
	}
	if name == "auto.cnf" { // MySQL's server_uuid belongs to the history
		return true
	}
	return name != mariabackup.WorkDir && !slices.Contains(p.Stay, name) && !hostFile.MatchString(name)
}

// houses reports whether an engine keeps a file of that name in this separate directory.
func (p place) houses(name string) bool {
	return slices.ContainsFunc(p.Engines, func(setting string) bool { return engineFiles[setting].MatchString(name) })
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
	separate := func(path string, add func(*place)) error {
		stay = append(stay, path)
		dir, err := filepath.EvalSymlinks(path)
		if err != nil || dir == data {
			return err
		}
		i := slices.IndexFunc(ps, func(p place) bool { return p.Dir == dir })
		if i < 0 {
			i, ps = len(ps), append(ps, place{Dir: dir, Work: filepath.Join(dir, mariabackup.WorkDir, name)})
		}
		add(&ps[i])
		return nil
	}
	for _, log := range l.Logs {
		if err := separate(filepath.Dir(log), func(p *place) { p.Logs = append(p.Logs, filepath.Base(log)) }); err != nil {
			return nil, fmt.Errorf("the directory of a log: %w", err)
		}
	}
	if err := swappable(l); err != nil {
		return nil, err
	}
	for _, setting := range l.Scattered {
		if err := separate(l.EngineDirs[setting], func(p *place) { p.Engines = append(p.Engines, setting) }); err != nil {
			return nil, fmt.Errorf("%s: %w", setting, err)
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

// swappable refuses a separate directory in which the server's files cannot be told from others.
func swappable(l mysql.Layout) error {
	for _, setting := range l.Scattered {
		if l.EngineDirs[setting] == "" {
			return fmt.Errorf("%s puts files with unknown names outside the data directory", setting)
		}
	}
	return nil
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
