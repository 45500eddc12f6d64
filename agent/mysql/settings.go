package mysql

import (
	"errors"
	"fmt"
	"strings"
)

// Settings returns the lines for a server's configuration file, and ignores p's accounts. A primary or replica may be
// restarted with these settings at any time, even before its agent runs.
func Settings(p InitParams) (string, error) {
	if err := p.validateSettings(); err != nil {
		return "", fmt.Errorf("settings: %w", err)
	}
	return p.settings(), nil
}

func (p InitParams) validateSettings() error {
	var errs []error
	if strings.ContainsAny(p.ServerConf, "\r\n") {
		errs = append(errs, fmt.Errorf("server conf %q: a path in one line is wanted", clip(p.ServerConf)))
	}
	if p.ReportHost != "" && !hostPattern.MatchString(p.ReportHost) {
		errs = append(errs, fmt.Errorf("report host %q: only letters, digits and a few signs are allowed", clip(p.ReportHost)))
	}
	if p.LogBin != "" && !userPattern.MatchString(p.LogBin) {
		errs = append(errs, fmt.Errorf("binary log %q: a name of letters, digits and a few signs is wanted", clip(p.LogBin)))
	}
	return errors.Join(errs...)
}

// setting is a line of a configuration file. A setting without a value is printed as a comment.
type setting struct{ name, value, why string }

func (s setting) String() string {
	line := s.name + " = " + s.value
	if s.value == "" {
		line = "# " + s.name + " ="
	}
	if s.why != "" {
		line = fmt.Sprintf("%-34s # %s", line, s.why)
	}
	return line
}

// settings leaves semi-sync off on both sides. As a semi-sync source, a replica's applier would block, and so would a
// primary without replicas. The agent turns semi-sync on before making a server writable.
func (p InitParams) settings() string {
	id, port := "", "3306"
	if p.ServerID != 0 {
		id = fmt.Sprint(p.ServerID)
	}
	if p.ReportPort != 0 {
		port = fmt.Sprint(p.ReportPort)
	}
	list := []setting{
		{"server_id", id, "unique among all servers"},
		{"report_host", p.ReportHost, "the host that others know this server by"},
		{"report_port", port, ""},
		{"read_only", "1", "only zero makes a server writable"},
		{"log_bin", p.LogBin, "never change the name that it has: the server would forget its GTIDs"},
		{"log_slave_updates", "1", ""},
		{"binlog_format", "ROW", ""},
		{"gtid_strict_mode", "1", ""},
		{"sync_binlog", "1", ""},
		{"innodb_flush_log_at_trx_commit", "1", ""},
		{"skip_slave_start", "1", "the agent starts replication: a start in GTID mode deletes the relay log"},
		{"relay_log_recovery", "0", "so does this"},
		{"slave_parallel_threads", "4", ""},
		{"slave_parallel_mode", "optimistic", ""},
		{"slave_net_timeout", "2", ""},
		{"max_connect_errors", maxConnectErrors, "otherwise a server that was slow for a moment blocks its proxies"},
		{"ignore_db_dirs", ".zero-clone", "a clone's work directory is no database"},
	}
	if p.SemiSync {
		list = append(list,
			setting{"rpl_semi_sync_master_enabled", "0", "the agent turns it on where the primary is"},
			setting{"rpl_semi_sync_master_wait_point", "AFTER_SYNC", ""},
			setting{"rpl_semi_sync_master_timeout", ackTimeoutMS, ""},
			setting{"rpl_semi_sync_master_wait_no_slave", "1", ""},
			setting{"rpl_semi_sync_slave_enabled", "0", "the agent turns it on once the record names the replica"},
			setting{"rpl_semi_sync_slave_kill_conn_timeout", killConnSeconds, "for a source that is silent; never 0"},
			setting{"sync_relay_log", "", "1 makes an acknowledgement mean: on the replica's disk; one fsync for each event"})
	}
	if p.ManageEvents {
		list = append(list, setting{"event_scheduler", "OFF", "the agent turns it on where the primary is"})
	}
	var b strings.Builder
	b.WriteString("# Settings for the server's configuration file; a restart applies them.\n[mariadb]\n")
	for _, s := range list {
		b.WriteString(s.String() + "\n")
	}
	b.WriteString("# At the end. The agent writes it: an old primary that is started again drops what nobody acknowledged.\n")
	if p.ServerConf == "" {
		b.WriteString("# ")
		p.ServerConf = "<the file of zeroagent --server-conf>"
	}
	await := "zeroagent await-start"
	if p.HTTP != "" && p.HTTP != defaultHTTP {
		await += " --http " + p.HTTP
	}
	b.WriteString("!include " + p.ServerConf + `
# Settings for the server's service (systemctl edit mariadb): a primary that crashed is not started before that is decided.
# [Service]
# ExecStartPre=-+/usr/bin/` + await + `
# Settings for the agent's service: its guard outlives it, and the next agent is started at once.
# [Unit]
# StartLimitIntervalSec=0
# [Service]
# Restart=always
# KillMode=process
`)
	return b.String()
}
