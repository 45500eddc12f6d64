package rehearsal

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// withHazards merges hazards into the finding about unsafe settings, if there is one.
func withHazards(unsafe []api.Finding, hazards []mysql.Hazard) []api.Finding {
	if len(hazards) == 0 {
		return unsafe
	}
	var texts, remedies []string
	var commands []api.RemedyCommand
	for _, f := range unsafe {
		texts, remedies, commands = append(texts, f.Text), append(remedies, f.Remedy), slices.Concat(commands, f.Commands)
	}
	for _, h := range hazards {
		texts, remedies = append(texts, h.Name+" is "+h.Value+": "+h.Effect), append(remedies, h.Remedy)
		if h.SQL != "" {
			commands = append(commands, finding.SQL("", h.SQL))
		}
	}
	return []api.Finding{finding.SettingUnsafe.New("%s", strings.Join(texts, "; ")).Advise("%s", strings.Join(remedies, " ")).With(commands...)}
}

// withKeyFault merges an unreadable keyring into the finding about risky settings, if there is one.
func withKeyFault(risky []api.Finding, fault string) []api.Finding {
	if fault == "" {
		return risky
	}
	f := finding.SettingRisky.New("binlog_encryption is ON, and the agent cannot read the binary log for the archive, after a shutdown, or to save errant transactions: %s", fault).
		Advise("Let the agent read the file of component_keyring_file, or set binlog_encryption=OFF.")
	for _, other := range risky {
		f = finding.SettingRisky.New("%s; %s", other.Text, f.Text).Advise("%s %s", other.Remedy, f.Remedy).With(other.Commands...)
	}
	return []api.Finding{f}
}
