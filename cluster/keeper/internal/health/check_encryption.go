package health

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/finding"
)

// checkEncryption compares the public keys of a group's agents that have a backup storage.
// An agent of a release without encryption names none, and does not refuse to upload.
func (r *Reporter) checkEncryption(g *fsm.HostGroup, out *report) {
	var plain, sets, texts []string
	for _, address := range g.Datasources {
		switch beat := r.Presence.Agent(address); {
		case !beat.Fresh() || !beat.Tasks.CanBackup:
		case beat.Archive.Recipients == "":
			plain = append(plain, address)
		case !slices.Contains(sets, beat.Archive.Recipients):
			sets = append(sets, beat.Archive.Recipients)
			texts = append(texts, address+" to "+strings.ReplaceAll(beat.Archive.Recipients, " ", " and "))
		}
	}
	if len(sets) == 0 {
		return
	}
	for _, address := range plain {
		out.add(finding.ArchiveUnencrypted.About(address, "%s: its agent has no public keys, and others of the group encrypt: it uploads plain text or nothing",
			datasource(g, address)))
	}
	if len(sets) > 1 {
		out.add(finding.ArchiveKeysDiffer.About(g.Name, "the agents of host group %s encrypt to different keys, so a restore may need several: %s",
			g.Name, strings.Join(texts, "; ")))
	}
}
