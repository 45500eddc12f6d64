package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/requiredvars"
)

// ofAnyReplica are the settings that also count on an observer, which never becomes the primary. The second line is MySQL's.
var ofAnyReplica = []string{
	"gtid_strict_mode", "slave_skip_errors", "slave_exec_mode", "sql_slave_skip_counter", "slave_max_allowed_packet",
	"replica_skip_errors", "replica_exec_mode", "replica_max_allowed_packet", "performance_schema",
}

const (
	maxConnections = "max_connections"
	logsExpire     = "binlog_expire_logs_seconds"
	logsPurge      = "binlog_expire_logs_auto_purge" // MySQL's
)

func secondSource() api.Finding {
	return finding.SecondSource.New("it has a named replication connection, so its agent can neither promote it nor repoint it")
}

// tryServer checks the server's settings, connections and directories. It also reads what the keepers compare.
func (r *Rehearsal) tryServer(ctx context.Context, now Scene) ([]api.Finding, error) {
	names := []string{maxConnections, logsExpire}
	if now.flavor() == mysql.MySQL {
		names = append(names, logsPurge)
	}
	for _, s := range requiredvars.Of(string(now.flavor())) {
		names = append(names, s.Name)
	}
	observer := now.Grant.Apart == api.ApartObserver
	if observer {
		names = ofAnyReplica
	}
	ready, err := r.cfg.Database.Readiness(ctx, names)
	if errors.Is(err, mysql.ErrMultiSource) { // on MySQL
		return []api.Finding{secondSource()}, nil
	}
	if err != nil {
		return nil, err
	}
	unsafe, risky := wrongSettings(finding.SettingUnsafe, ready), wrongSettings(finding.SettingRisky, ready)
	if !observer {
		unsafe, risky = withHazards(unsafe, ready.Hazards), withKeyFault(risky, ready.KeyFault)
	}
	findings := slices.Concat(unsafe, risky, fewConnections(ready, len(now.Grant.Members)))
	if ready.Skipped > 0 && now.flavor() == mysql.MySQL {
		f := finding.TransactionsSkipped.New("its gtid_executed lacks transactions that its applier has passed, as after RESET BINARY LOGS AND GTIDS, " +
			"so a failover to it would wait in vain")
		findings = append(findings, f.Advise("Rebuild the server.").With(finding.Zeroctl("clone", "start", r.cfg.Address, "--force")))
	} else if ready.Skipped > 0 {
		findings = append(findings, finding.ErrorsSkipped.New("its replication has skipped errors, so its tables may differ from the other servers'"))
	}
	if now.State.NamedConnections > 0 {
		findings = append(findings, secondSource())
	}
	r.mu.Lock()
	r.dirs = ready.Directories
	r.mu.Unlock()
	unwritable, err := serverDirectories(now.PID, ready.Directories)
	findings = append(findings, unwritable...)
	after := ""
	switch {
	case err != nil || now.State.Replication == nil || !now.State.LogBin:
	case now.flavor() == mysql.MySQL:
		after = now.State.GTIDPurged
	case len(unwritable) == 0: // a full disk would make the question hang
		var position mysql.GTIDPos
		position, err = r.cfg.Database.LogsAfter(ctx)
		after = position.String()
	}
	if err != nil {
		return findings, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.series, r.domain, r.logsAfter = ready.Version.Series(), ready.Domain, after
	r.logFormat = ready.Variables["binlog_format"]
	r.expireS, _ = strconv.ParseInt(ready.Variables[logsExpire], 10, 64) // an observer is not asked
	if ready.Variables[logsPurge] == "OFF" {
		r.expireS = 0
	}
	if r.started != now.State.Started {
		r.firstID, r.started = now.State.Identity, now.State.Started
	}
	return findings, nil
}

// wrongSettings makes one finding of a kind's wrong settings, so that one remedy covers them.
func wrongSettings(kind finding.Kind, ready mysql.Readiness) []api.Finding {
	var texts, lines []string
	var commands []api.RemedyCommand
	then := "and with SET GLOBAL"
	for _, s := range requiredvars.Of(string(ready.Version.Flavor)) {
		value, known := ready.Variables[s.Name]
		if s.Kind != kind || !known || slices.Contains(s.Good, value) {
			continue
		}
		line := s.Name + "=" + s.Good[0]
		if s.Name == "log_bin" {
			line = s.Name // its value would name the files
		}
		texts, lines = append(texts, s.Name+" is "+value+": "+s.Effect), append(lines, line)
		if s.Restart {
			then = "and restart the server"
		} else {
			commands = append(commands, finding.SQL("", setGlobal(ready.Version.Flavor, line)))
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return []api.Finding{kind.New("%s", strings.Join(texts, "; ")).Advise("Set %s in my.cnf, %s.", strings.Join(lines, ", "), then).With(commands...)}
}

// fewConnections raises a finding unless max_connections leaves one connection for each other server of the group, and one
// for a proxy. All of them connect after a failover.
func fewConnections(ready mysql.Readiness, servers int) []api.Finding {
	most, err := strconv.ParseUint(ready.Variables[maxConnections], 10, 32)
	if err != nil || ready.Connections+uint64(servers) <= most {
		return nil
	}
	f := finding.ConnectionsFull.New("nearly all of its %d connections are in use, so replicas and proxies may be refused after a failover", most)
	return []api.Finding{f.With(finding.SQL("", fmt.Sprint("SET GLOBAL max_connections=", max(most, ready.Connections)+100)))}
}

// setGlobal returns the SQL for an assignment. MySQL refuses any binlog_format while the applier runs. The agent starts the applier again.
func setGlobal(flavor mysql.Flavor, assignment string) string {
	if flavor == mysql.MySQL && strings.HasPrefix(assignment, "binlog_format=") {
		return "STOP REPLICA SQL_THREAD; SET GLOBAL " + assignment
	}
	return "SET GLOBAL " + assignment
}
