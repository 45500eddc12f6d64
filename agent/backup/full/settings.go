package full

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/mysql"
)

// Source describes the server of a backup, beyond its Provenance.
type Source struct {
	Settings *mysql.DataSettings `json:"settings,omitempty"`
	Sealed   []byte              `json:"sealedSettings,omitempty"` // Settings of an encrypted backup, because they can name tables
	Digest   string              `json:"settingsDigest,omitempty"` // SettingsDigest, for agents without the private key

	// The tables whose rows the backup lacks, for people. An encrypted backup has only their number.
	Memory  string `json:"memoryTables,omitempty"`
	Foreign string `json:"foreignTables,omitempty"`
	Archive string `json:"archiveTables,omitempty"` // may lack their newest rows

	// MasterKeys open MySQL's encrypted tablespaces and redo log. They are always encrypted to the backup's recipients.
	MasterKeys []byte `json:"sealedMasterKeys,omitempty"`
	HadKeyring bool   `json:"hadKeyring,omitempty"` // so a logged statement may encrypt a table

	memory []string // the MEMORY tables that a copy of MySQL has shown
}

// describe adds the server's settings to source, and the tables that no copy has.
func (b *Backups) describe(ctx context.Context, a backup.Archive, source *Source) (tables omittedtables.Tables, _ error) {
	settings, err := b.cfg.Server.DataSettings(ctx)
	if err != nil {
		return tables, err
	}
	has, err := b.cfg.Server.Contents(ctx)
	if err != nil {
		return tables, err
	}
	if tables, err = omittedtables.Find(has.DataDir); err != nil {
		return tables, err
	}
	tables.Memory = append(tables.Memory, source.memory...)
	source.Digest = SettingsDigest(settings)
	if a.Keys.Recipients() == "" {
		source.Settings = &settings
		source.Memory, source.Foreign, source.Archive = omittedtables.List(tables.Memory), omittedtables.List(tables.Foreign), omittedtables.List(tables.Archive)
		return tables, nil
	}
	source.Memory, source.Foreign, source.Archive = count(tables.Memory), count(tables.Foreign), count(tables.Archive)
	plain, err := json.Marshal(settings)
	if err == nil {
		source.Sealed, err = a.Keys.Seal(plain)
	}
	return tables, err
}

func count(tables []string) string {
	if len(tables) == 0 {
		return ""
	}
	return fmt.Sprint(len(tables), " in all")
}

// Settings returns the settings of the backup's server. It returns nil for a backup of a release that recorded none.
func (m Manifest) Settings(a backup.Archive) (settings *mysql.DataSettings, err error) {
	switch {
	case m.Source == nil:
		return nil, nil
	case m.Source.Sealed == nil:
		return m.Source.Settings, nil
	}
	plain, err := a.Keys.Unseal(m.Source.Sealed)
	if err == nil {
		err = json.Unmarshal(plain, &settings)
	}
	if err != nil {
		return nil, fmt.Errorf("the settings of backup %s: %w", m.ID, err)
	}
	return settings, nil
}

// Volatile describes the MEMORY and ARCHIVE tables of the backup, or is empty.
func (m Manifest) Volatile() string {
	if m.Source == nil {
		return ""
	}
	var lacks []string
	if m.Source.Memory != "" {
		lacks = append(lacks, fmt.Sprintf("backup %s has no rows of MEMORY tables (%s)", m.ID, m.Source.Memory))
	}
	if m.Source.Archive != "" {
		lacks = append(lacks, fmt.Sprintf("backup %s can lack rows of ARCHIVE tables (%s) that were written while it ran", m.ID, m.Source.Archive))
	}
	return strings.Join(lacks, "; ")
}

// Incomplete describes the tables that no restore of the backup brings back, or is empty.
func (m Manifest) Incomplete() string {
	if m.Source == nil || m.Source.Foreign == "" {
		return ""
	}
	return fmt.Sprintf("backup %s lacks tables whose engine mariadb-backup does not copy (%s), and a logged write to one can stop a restore",
		m.ID, m.Source.Foreign)
}
