package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// history is a part of the archive: its last GTID position, and the number of notes there.
type history struct {
	end  string
	rows int
}

// addBackupKey makes the key with which the agents encrypt from their next start.
func (s *site) addBackupKey() {
	file := filepath.Join(s.Fleet.Dir(), "backup.key")
	s.recipient, s.identity = strings.TrimSpace(s.ctl("backup", "keygen", file)), "${file:"+file+"}"
}

// withKey returns the arguments of a command of "zeroctl backup" that reads the archive's contents.
func (s *site) withKey(verb string, args ...string) []string {
	if s.identity != "" {
		args = append(args, "--identity-ref", s.identity)
	}
	return append([]string{"backup", verb, stage.Group, "--storage", s.store}, args...)
}

// addRewind gives up two batches of rows, and writes one more.
func (s *site) addRewind(primary int) (abandoned history) {
	kept := s.archived(primary)
	s.insert()
	s.insert()
	abandoned = s.archived(primary)

	for _, server := range s.Servers {
		server.ExpectEnd()
	}
	// Run has no time limit of its own, and a rewind includes a restore, a clone and a backup.
	result, err := s.Fleet.Run(s.ctx, filepath.Join(s.bin, "zeroctl"), "--keepers", s.Fleet.KeeperAddrs(),
		"backup", "rewind", stage.Group, "--to-gtid", kept.end, "--identity-ref", s.identity, "--yes")
	s.must(err)
	if result.Code != 0 {
		s.t.Fatalf("rewind: %+v", result)
	}
	s.must(s.Healthy(s.ctx))

	s.rows = kept.rows
	s.insert()
	s.archived(primary)
	return abandoned
}

// archived waits until the archive reaches the position of server i.
func (s *site) archived(i int) history {
	position, err := s.Servers[i].Position(s.ctx)
	s.must(err)
	position = strings.ReplaceAll(position, "\n", "")
	type backup struct{ ToGTID string }
	s.eventually("the archive reaches "+position, func() error {
		var list struct{ Backups []backup }
		err := s.ask(&list, "backup", "list", stage.Group, "--storage", s.store)
		if err == nil && !slices.Contains(list.Backups, backup{position}) {
			err = fmt.Errorf("its backups reach %v", list.Backups)
		}
		return err
	})
	return history{position, s.rows}
}

// restores verifies the archive, and restores it from the release's full backup. Without a target, the restore takes everything.
func (s *site) restores(rows int, target ...string) {
	s.t.Helper()
	s.ctl(s.withKey("verify")...)
	type table struct {
		Schema, Name string
		Rows         int
	}
	var drill struct{ Tables []table }
	s.must(s.ask(&drill, s.withKey("drill", append(target, "--scratch", os.TempDir())...)...))
	if want := (table{stage.Database, "notes", rows}); !slices.Contains(drill.Tables, want) {
		s.t.Errorf("the restored tables are %v, want %v among them", drill.Tables, want)
	}
}

// restoreNeedsKey shows that the release did encrypt.
func (s *site) restoreNeedsKey() {
	err := s.Zeroctl(s.ctx, nil, "backup", "drill", stage.Group, "--storage", s.store, "--scratch", os.TempDir())
	if err == nil || !strings.Contains(err.Error(), "--identity-ref") {
		s.t.Errorf("a drill without the key must ask for it: %v", err)
	}
}
