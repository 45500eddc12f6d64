package core

import (
	"errors"
	"fmt"
	"strings"
)

// Setting is a line of a configuration file. A setting without a value is printed as a comment.
type Setting struct{ Name, Value, Why string }

func (s Setting) String() string {
	line := s.Name + " = " + s.Value
	if s.Value == "" {
		line = "# " + s.Name + " ="
	}
	if s.Why != "" {
		line = fmt.Sprintf("%-34s # %s", line, s.Why)
	}
	return line
}

// SyncRelayLog is the operator's choice.
var SyncRelayLog = Setting{Name: "sync_relay_log", Why: "1 makes an acknowledgement mean: on the replica's disk; one fsync for each event"}

// AgentService ends every file of settings.
const AgentService = `# Settings for the agent's service: its guard outlives it, and the next agent is started at once.
# [Unit]
# StartLimitIntervalSec=0
# [Service]
# Restart=always
# KillMode=process
`

// IdentitySettings tell a server from the others.
func IdentitySettings(p InitParams) []Setting {
	id, port := "", "3306"
	if p.ServerID != 0 {
		id = fmt.Sprint(p.ServerID)
	}
	if p.ReportPort != 0 {
		port = fmt.Sprint(p.ReportPort)
	}
	return []Setting{
		{"server_id", id, "unique among all servers"},
		{"report_host", p.ReportHost, "the host that others know this server by"},
		{"report_port", port, ""},
	}
}

// AsComment turns a file of settings into the comment that ends a script.
func AsComment(settings string) string {
	return "\n-- " + strings.ReplaceAll(strings.TrimSuffix(settings, "\n"), "\n", "\n-- ") + "\n"
}

// ValidateSettings checks the names that go into a configuration file.
func ValidateSettings(p InitParams) error {
	var errs []error
	if strings.ContainsAny(p.ServerConf, "\r\n") {
		errs = append(errs, fmt.Errorf("server conf %q: a path in one line is wanted", Clip(p.ServerConf)))
	}
	if p.ReportHost != "" && !HostPattern.MatchString(p.ReportHost) {
		errs = append(errs, fmt.Errorf("report host %q: only letters, digits and a few signs are allowed", Clip(p.ReportHost)))
	}
	if p.LogBin != "" && !UserPattern.MatchString(p.LogBin) {
		errs = append(errs, fmt.Errorf("binary log %q: a name of letters, digits and a few signs is wanted", Clip(p.LogBin)))
	}
	return errors.Join(errs...)
}
