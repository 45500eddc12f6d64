package full

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/mysqld"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// SettingsDigest identifies the settings and plugins that a replay takes from a backup. It leaves out the name of the
// system's time zone, which changes with the seasons.
func SettingsDigest(s mysql.DataSettings) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q", s.Options, s.Plugins, s.Zone.Offsets)))
}

// Installed returns an error unless this host has the programs that back up and restore the server.
func Installed(ctx context.Context, server *mysql.Server) error {
	source, err := server.Provenance(ctx)
	switch {
	case err != nil:
		return err
	case server.Flavor() == mysql.MySQL:
		_, err = mysqld.Find(ctx, source.Version, "")
		return err
	}
	return mariabackup.Installed()
}

// WithBase adds to a report the newest usable backup that the audit has found.
func (b *Backups) WithBase(report api.Archive) api.Archive {
	b.auditor.mu.Lock()
	defer b.auditor.mu.Unlock()
	if base := b.auditor.audit.base; base.ID != "" && !b.auditor.audit.none {
		report.BaseDoubt = base.Doubt
		report.BaseStartedMS, report.BaseServer = base.Started.UnixMilli(), base.Server
		if base.Source != nil {
			report.BaseSettings = base.Source.Digest
		}
	}
	return report
}
