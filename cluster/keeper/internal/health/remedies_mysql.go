package health

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const separateUsers = "Give each set of privileges its own user, or drop the unused accounts."

// mysqlRemedies replace the remedies that name what only MariaDB knows.
var mysqlRemedies = map[finding.Kind]string{
	finding.ReceivedUnreadable: "Look at SHOW REPLICA STATUS there. The server must be a supported MySQL.",
	finding.GTIDsUnreadable:    "Look at gtid_executed of that server and the primary. Both must be a supported MySQL.",
	finding.ServerUnsupported:  "Fix what the text names, or take the server out of the group.",
	finding.SecondSource:       "Find the name with SHOW REPLICA STATUS. Run STOP REPLICA FOR CHANNEL 'name' and RESET REPLICA ALL FOR CHANNEL 'name'.",
	finding.Stranger: "Set rpl_semi_sync_replica_enabled=0 there and in its my.cnf, and restart its IO thread. " +
		"The old plugin calls that rpl_semi_sync_slave_enabled. Or add it to the group with an agent. " +
		"A replica of the semi-sync set shows here after another has used its server_id: only restart its IO thread.",
	finding.ReplicaDelayed: "Run STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY=0; START REPLICA SQL_THREAD there. " +
		"To keep the delay, make it a read replica.",
	finding.StartUnsafe: "Put the named settings into my.cnf, and undo any SET PERSIST of them. The finding clears at the server's next start.",

	finding.HostGrantsMerged: separateUsers,
	finding.HostGrantsDiffer: separateUsers,
}

// mysqlStatements replace statements of the keepers' own remedies. A stranger's plugin may have either name.
var mysqlStatements = map[string]string{
	"STOP SLAVE IO_THREAD":  "STOP REPLICA IO_THREAD",
	"START SLAVE IO_THREAD": "START REPLICA IO_THREAD",
	"SET GLOBAL rpl_semi_sync_slave_enabled=0": "SELECT CONCAT('SET GLOBAL ', PLUGIN_NAME, '_enabled=0') INTO @zero_sql FROM information_schema.PLUGINS " +
		"WHERE PLUGIN_NAME IN ('rpl_semi_sync_replica', 'rpl_semi_sync_slave'); PREPARE zero_sql FROM @zero_sql; EXECUTE zero_sql",
}

// forMySQL rewords a finding in a MySQL group.
func forMySQL(f api.Finding) api.Finding {
	kind := finding.Kind(f.Kind)
	if remedy, differs := mysqlRemedies[kind]; differs && f.Remedy == kind.New("").Remedy {
		f.Remedy = remedy
	}
	f.Remedy = strings.ReplaceAll(f.Remedy, "zeroagent init --print", "zeroagent init --flavor mysql --print")
	if strings.Contains(f.Remedy, "my.cnf") && !strings.Contains(f.Remedy, "PERSIST") {
		f.Remedy += " A value of SET PERSIST overrides my.cnf, until RESET PERSIST."
	}
	f.Text = strings.ReplaceAll(f.Text, "MASTER_DELAY", "SOURCE_DELAY")
	f.Commands = slices.Clone(f.Commands)
	for i, c := range f.Commands {
		if statement, differs := mysqlStatements[c.SQL]; differs {
			f.Commands[i].SQL = statement
		}
	}
	return f
}

// missingPlugins reports a MySQL server that could not receive a clone from another, which needs all of the donor's plugins.
func missingPlugins(s, donor liveServer) []api.Finding {
	lacks := s.LacksPlugins(donor.AgentBeat)
	if !s.Tasks.CanClone || !donor.Donates() || len(lacks) == 0 {
		return nil
	}
	f := finding.CloneUnready.New("a clone from %s would fail, because this server lacks its plugins %s", donor.Address, strings.Join(lacks, ", "))
	return []api.Finding{f.Advise("Load the same plugins on all servers. Semi-sync needs the same names everywhere, the old or the new ones.")}
}
