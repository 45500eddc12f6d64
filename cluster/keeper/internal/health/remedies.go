package health

import (
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// failOver is the command that fails a group over under its own policy.
func failOver(g *fsm.HostGroup, reason string) api.RemedyCommand {
	return finding.Zeroctl("switch", "start", "--group", g.Name, "--failover", "--reason", reason)
}

// stopAcknowledging returns the statements that turn semi-sync off on each session that hosts names. A session that
// has not registered its address is known only as user@host.
func stopAcknowledging(seen *api.Acknowledgers, hosts string) (list []api.RemedyCommand) {
	if seen == nil {
		return nil
	}
	named := strings.Fields(hosts)
	for _, session := range seen.Unrecorded {
		on := session.Address
		again := slices.ContainsFunc(list, func(c api.RemedyCommand) bool { return c.On == on })
		if slices.Contains(named, on) && !strings.Contains(on, "@") && !again {
			list = append(list, finding.SQL(on, "STOP SLAVE IO_THREAD"),
				finding.SQL(on, "SET GLOBAL rpl_semi_sync_slave_enabled=0"), finding.SQL(on, "START SLAVE IO_THREAD"))
		}
	}
	return list
}

var (
	// settable are the variables among the refusing differences that a running server can change.
	settable = []string{
		"sql_mode", "character_set_server", "collation_server", "tx_isolation", "autocommit", "default_storage_engine",
		"max_allowed_packet", "group_concat_max_len", "local_infile", "require_secure_transport",
	}
	number    = regexp.MustCompile(`^\d+$`)
	plainText = regexp.MustCompile(`^[\w,-]*$`) // needs no escape in any sql_mode
)

// alignSettings returns the statements that give the server at address the primary's values.
func alignSettings(address string, differences []api.Difference) (list []api.RemedyCommand) {
	for _, d := range differences {
		switch {
		case !d.Refuses || !slices.Contains(settable, d.Name):
		case number.MatchString(d.Primary):
			list = append(list, finding.SQL(address, "SET GLOBAL "+d.Name+"="+d.Primary))
		case plainText.MatchString(d.Primary):
			list = append(list, finding.SQL(address, "SET GLOBAL "+d.Name+"='"+d.Primary+"'"))
		}
	}
	return list
}
