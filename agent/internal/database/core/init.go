package core

import (
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// InitParams says what InitSQL prepares a server for.
type InitParams struct {
	Flavor Flavor // of the server; empty: MariaDB

	AgentUser     string
	AgentHosts    []string // host patterns that the agent connects from; nil: localhost and 127.0.0.1
	AgentPassword string

	ReplicationUser     string
	ReplicationHost     string // host pattern that replicas connect from; empty: %
	ReplicationPassword string
	ReplicationTLS      bool // require TLS of replicas
	ReplicationX509     bool // require a client certificate too
	KeepRequire         bool // without ReplicationTLS, an existing account keeps its REQUIRE clause

	ProbeUser     string // account for the proxies' probes; empty: none
	ProbeHost     string // host pattern that proxies connect from; empty: %
	ProbePassword string // empty: an existing account keeps its password, a new account gets the agent's

	ImportUser     string // account for zeroctl group import; empty: none
	ImportHost     string // host pattern that the operator connects from
	ImportPassword string

	BackupUser     string // account for mariadb-backup or CLONE LOCAL, on AgentHosts; empty: none
	BackupPassword string

	LocalOnly    bool   // leave out the accounts of replicas and proxies
	ManageEvents bool   // grant what the event scheduler needs
	SemiSync     bool   // show the settings of semi-sync
	ServerID     uint32 // 0: print a placeholder
	ServerConf   string // the file of --server-conf, which only MariaDB needs; empty: print a placeholder
	ReportHost   string // the server's name for other hosts; empty: print a placeholder
	HTTP         string // the agent's --http, empty: the default
	ReportPort   uint16 // 0: 3306
	LogBin       string // name of a new server's binary log; empty: keep the existing name

	// Strict prepares the server for Config.StrictAccounts. The probe account never gets the agent's password, only
	// CloneUser may clone a MySQL server, and the script creates ChecksDatabase and VerifyUser.
	Strict bool
}

// Names go unescaped into SQL and a configuration file.
var (
	UserPattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,79}$`)
	HostPattern = regexp.MustCompile(`^[A-Za-z0-9_.:%/-]{1,255}$`)
)

// InitDefaults fills in the host patterns that p leaves open.
func InitDefaults(p InitParams) InitParams {
	if p.AgentHosts == nil {
		p.AgentHosts = []string{"localhost", "127.0.0.1"}
	}
	if p.ReplicationHost == "" {
		p.ReplicationHost = "%"
	}
	if p.ProbeHost == "" {
		p.ProbeHost = "%"
	}
	return p
}

// FirstProbePassword returns the password of a new probe account for which p has none. Under Strict nobody knows it.
func FirstProbePassword(p InitParams) string {
	if p.Strict {
		return rand.Text()
	}
	return p.AgentPassword
}

// Account spells an account for SQL. Both names must match their patterns.
func Account(user, host string) string { return "'" + user + "'@'" + host + "'" }

// RequireClause returns what the replication account demands of a connection, with a leading blank. "" changes nothing.
func RequireClause(p InitParams) string {
	switch {
	case p.ReplicationX509:
		return " REQUIRE X509"
	case p.ReplicationTLS:
		return " REQUIRE SSL"
	case p.KeepRequire:
		return ""
	}
	return " REQUIRE NONE"
}

// ValidateInit checks the names and passwords of a script.
func ValidateInit(p InitParams) error {
	var errs []error
	name := func(what, s string, pattern *regexp.Regexp) {
		if !pattern.MatchString(s) {
			errs = append(errs, fmt.Errorf("%s %q: only letters, digits and a few signs are allowed", what, Clip(s)))
		}
	}
	name("agent user", p.AgentUser, UserPattern)
	name("replication user", p.ReplicationUser, UserPattern)
	name("replication host", p.ReplicationHost, HostPattern)
	for _, host := range p.AgentHosts {
		name("agent host", host, HostPattern)
	}
	if len(p.AgentHosts) == 0 {
		errs = append(errs, errors.New("agent host: missing"))
	}
	errs = append(errs, ValidateSettings(p))
	if p.AgentUser == p.ReplicationUser {
		errs = append(errs, errors.New("the agent and replication need an account each"))
	}
	if p.ProbeUser != "" {
		name("probe user", p.ProbeUser, UserPattern)
		name("probe host", p.ProbeHost, HostPattern)
		if p.ProbeUser == p.AgentUser || p.ProbeUser == p.ReplicationUser {
			errs = append(errs, fmt.Errorf("probe user %s: it needs an account of its own, without privileges", p.ProbeUser))
		}
	}
	errs = append(errs, validateImport(p), validateBackup(p), validateStrict(p))
	if p.AgentPassword == "" || p.ReplicationPassword == "" {
		errs = append(errs, errors.New("a password is empty"))
	}
	if _, err := QuoteMax("replication password", p.ReplicationPassword, MaxPasswordLiteral); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func validateStrict(p InitParams) error {
	switch {
	case !p.Strict || p.LocalOnly: // a rebuild must not fail for accounts that it leaves alone
	case slices.Contains([]string{p.AgentUser, p.ReplicationUser, p.ProbeUser, p.ImportUser, p.BackupUser}, CloneUser):
		return fmt.Errorf("user %s: that name is reserved for the account of clones", CloneUser)
	case slices.Contains([]string{p.AgentUser, p.ReplicationUser, p.ProbeUser, p.ImportUser, p.BackupUser}, VerifyUser):
		return fmt.Errorf("user %s: that name is reserved for the account of comparisons", VerifyUser)
	case p.ReplicationPassword == p.AgentPassword:
		return errors.New("the replication account has the agent's password: choose another, because replicas store it in clear text")
	case p.ProbePassword != "" && slices.Contains([]string{p.AgentPassword, p.ReplicationPassword, p.BackupPassword}, p.ProbePassword):
		return errors.New("the probe account has the password of a privileged account: choose another, because every proxy can read it")
	}
	return nil
}

func validateBackup(p InitParams) error {
	switch {
	case p.BackupUser == "":
	case !UserPattern.MatchString(p.BackupUser):
		return fmt.Errorf("backup user %q: only letters, digits and a few signs are allowed", Clip(p.BackupUser))
	case slices.Contains([]string{p.AgentUser, p.ReplicationUser, p.ProbeUser, p.ImportUser}, p.BackupUser):
		return fmt.Errorf("backup user %s: it needs an account of its own", p.BackupUser)
	case p.BackupPassword == "":
		return errors.New("backup password: missing")
	}
	return nil
}

func validateImport(p InitParams) error {
	if p.ImportUser == "" {
		return nil
	}
	var errs []error
	if !UserPattern.MatchString(p.ImportUser) || !HostPattern.MatchString(p.ImportHost) {
		errs = append(errs, fmt.Errorf("import account %q at %q: only letters, digits and a few signs are allowed", Clip(p.ImportUser), Clip(p.ImportHost)))
	}
	if slices.Contains([]string{p.AgentUser, p.ReplicationUser, p.ProbeUser}, p.ImportUser) {
		errs = append(errs, fmt.Errorf("import user %s: it needs an account of its own, which is dropped afterwards", p.ImportUser))
	}
	if p.ImportPassword == "" {
		errs = append(errs, errors.New("import password: missing"))
	}
	return errors.Join(errs...)
}
