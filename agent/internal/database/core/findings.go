package core

import (
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// Finding is one rule with its input and verdict.
type Finding struct {
	Rule   string `json:"rule"`
	OK     bool   `json:"ok"`
	Input  string `json:"input"`            // what was found
	Detail string `json:"detail,omitempty"` // what to do, if not OK
}

// The rules of Preflight and Discover.
const (
	RuleLogBin           = "log_bin"
	RuleLogSlaveUpdates  = "log_slave_updates"
	RuleGTIDStrict       = "gtid_strict_mode"
	RuleServerID         = "server_id"
	RuleVersion          = "version"
	RuleSingleSource     = "single_source"
	RuleWriters          = "read_only_admin"
	RuleEvents           = "events"
	RuleSemiSync         = "semi_sync"
	RuleReadOnly         = "read_only"
	RulePreparedXA       = "prepared_xa"
	RuleLongTransactions = "long_transactions"
	RuleSource           = "source"
	RuleReplication      = "replication_running"
	RuleUsingGTID        = "using_gtid"
	RuleLag              = "lag"
	RuleErrant           = "errant"
	RuleReplicationTLS   = "replication_tls"
	RuleReportHost       = "report_host"
	RuleReachable        = "reachable"
	RuleDomain           = "gtid_domain_id"
	RulePatchLevel       = "patch_level" // advisory: never refuses a switch
)

// Defaults of PreflightOptions.
const (
	DefaultMaxLag         = time.Second
	DefaultMaxTransaction = 5 * time.Second
)

// PreflightOptions holds the server's role in the switch and the values to check against.
type PreflightOptions struct {
	Role Role // RoleMaster: the current primary; RoleSlave: the candidate
	// Peers are the server_ids of the group's other servers, by address.
	Peers map[string]uint32

	// For the candidate: the expected source, the source's version, and the source's State.Executed, read after the
	// candidate's. Empty values are not compared.
	Source        string
	SourceVersion string
	SourceState   string
	MaxLag        time.Duration // 0 means DefaultMaxLag

	// For the primary: an older transaction refuses the switch. 0 means DefaultMaxTransaction.
	MaxTransaction time.Duration

	Site api.SiteRole // of the group
}

// Check makes a finding. Only a failed finding keeps detail.
func Check(rule string, ok bool, input, detail string) Finding {
	if ok {
		detail = ""
	}
	return Finding{Rule: rule, OK: ok, Input: input, Detail: detail}
}

func SemiSyncFinding(ss SemiSync) Finding {
	input := fmt.Sprintf("source %s, %s, timeout %d ms, %d replicas, %d sessions wait",
		OnOff(ss.SourceActive), ss.WaitPoint, ss.TimeoutMS, ss.Clients, ss.WaitSessions)
	f := Finding{Rule: RuleSemiSync, Input: input}
	switch {
	case !ss.SourceEnabled || !ss.SourceActive:
		f.Detail = "semi-sync is not active on the primary"
	case ss.Clients == 0:
		f.Detail = "no replica acknowledges"
	default:
		f.OK, f.Detail = ss.Sound()
	}
	return f
}

func OnOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

// Listed joins the first few names and counts the rest.
func Listed(names []string) string {
	const most = 5
	switch n := len(names); {
	case n == 0:
		return "none"
	case n > most:
		return strings.Join(names[:most], ", ") + fmt.Sprintf(" and %d more", n-most)
	default:
		return strings.Join(names, ", ")
	}
}
