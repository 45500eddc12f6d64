package dbserver

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/sqlload"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/requiredvars"
	"github.com/zerokeeper/zero/transport/survey"
)

// Area is the part of an installation that a Remark is about.
type Area string

// The areas.
const (
	OfHost        Area = "host"
	OfServer      Area = "server"
	OfReplication Area = "replication"
	OfAccounts    Area = "accounts"
	OfTables      Area = "tables"
)

// Remark is one result of a survey.
type Remark struct {
	Area  Area     `json:"area"`
	Text  string   `json:"text"`            // ends with the remedy
	Names []string `json:"names,omitempty"` // all that it is about; the text has only the first
}

// Survey separates what stops an installation from what does not.
type Survey struct {
	Obstacles []Remark `json:"obstacles,omitempty"`
	Advice    []Remark `json:"advice,omitempty"`
	ForHosts  bool     `json:"-"` // some accounts need the servers to see each client's address
}

// Stop adds an obstacle.
func (s *Survey) Stop(area Area, format string, args ...any) {
	s.Obstacles = append(s.Obstacles, Remark{Area: area, Text: fmt.Sprintf(format, args...)})
}

// Advise adds advice.
func (s *Survey) Advise(area Area, format string, args ...any) {
	s.Advice = append(s.Advice, Remark{Area: area, Text: fmt.Sprintf(format, args...)})
}

// about returns one remark with the names in place of %s, or none without names.
func about(area Area, names []string, format string) []Remark {
	if len(names) == 0 {
		return nil
	}
	return []Remark{{area, fmt.Sprintf(format, sqlload.Some(names)), names}}
}

// Prospect is what the installation will do with a server.
type Prospect struct {
	Restarts      bool
	Proxies       []netip.Addr // as far as they are known
	ProxyTLS      bool
	ClientAddress bool
}

// Examine adds what a server's settings, accounts and tables show. It only reads. What it cannot read is an obstacle.
func (s *Survey) Examine(ctx context.Context, a Admin, f Facts, p Prospect) {
	unread := func(area Area, err error) {
		if err != nil {
			s.Stop(area, "the preflight check is incomplete: %v: check that %s has all privileges, and repeat it", err, a.User)
		}
	}
	unread(OfServer, s.settings(ctx, a, f, p))
	unread(OfServer, s.asAgent(ctx, a, f))
	if f.Empty() {
		return
	}
	server := survey.Server{Query: a.table, MySQL: f.Flavor() == mysql.MySQL, Proxies: p.Proxies, ProxyTLS: p.ProxyTLS, Ignores: func(user string) bool {
		return slices.ContainsFunc(f.Readers, func(c Client) bool { return c.User == user }) // replicas use no proxy
	}}
	unread(OfTables, s.take(ctx, OfTables, server.Tables, p))
	if len(f.Sources) == 0 { // a replica has its primary's
		unread(OfAccounts, s.take(ctx, OfAccounts, server.Accounts, p))
	}
}

// unsafe is Stop, except for an observer, which never becomes the primary.
func (s *Survey) unsafe(f Facts, format string, args ...any) {
	if slices.ContainsFunc(f.Sources, func(s Source) bool { return s.Partial }) {
		s.Advise(OfServer, format, args...)
	} else {
		s.Stop(OfServer, format, args...)
	}
}

// AllVariables reads the global variables that Facts lacks too.
func (a Admin) AllVariables(ctx context.Context) (v Variables, err error) {
	err = a.connect(ctx, func(ctx context.Context, s session) error {
		v, err = s.readVariables(ctx)
		return err
	})
	return v, err
}

// managedOptions returns the options of ManagedFile.
func (v Variables) managedOptions() (map[string]string, error) {
	text, err := mysql.Settings(mysql.InitParams{Flavor: v.Flavor(), SemiSync: true, LogBin: "binlog"})
	return optionsOf(text, "[mariadb]", "[mysqld]"), err
}

// settings reports those that the agent would, unless the installation corrects them.
func (s *Survey) settings(ctx context.Context, a Admin, f Facts, p Prospect) error {
	v, err := a.AllVariables(ctx)
	if err != nil {
		return err
	}
	managed, err := v.managedOptions()
	if err != nil {
		return err
	}
	for _, need := range requiredvars.Of(string(v.Flavor())) {
		value, known := v[need.Name]
		text, then := need.Name+" is "+value+" ("+need.Effect+")", "with SET GLOBAL"
		if need.Restart {
			then = "restart the server"
		}
		switch unsafe := need.Kind == finding.SettingUnsafe; {
		case !known || slices.Contains(need.Good, value):
		case managed[need.Name] == "" && unsafe:
			s.unsafe(f, "%s: set %s=%s in its option file, and %s", text, need.Name, need.Good[0], then)
		case managed[need.Name] == "":
			s.Advise(OfServer, "%s: set %s=%s in its option file, and %s", text, need.Name, need.Good[0], then)
		case need.Restart && !p.Restarts && !unsafe: // Lacks has the unsafe ones
			s.Advise(OfServer, "%s: after the adoption, `zeroctl group restart` corrects that", text)
		}
	}
	checksPasswords := v["simple_password_check_digits"]+v["cracklib_password_check_dictionary"]+v["password_reuse_check_interval"] != ""
	if checksPasswords && v.On("strict_password_validation") {
		s.Advise(OfAccounts, "a password plugin refuses hashes, and zero sends its own passwords only as hashes: "+
			"it lifts strict_password_validation for each such statement, and the plugin still checks the applications' passwords")
	}
	if f.Empty() {
		return nil
	}
	if v["server_id"] == "0" {
		s.Stop(OfServer, "server_id is 0, so it cannot replicate: set another in its option file, and with SET GLOBAL")
	}
	for name, usual := range map[string]string{"innodb_page_size": "16384", "lower_case_table_names": "0"} {
		if v[name] != usual && len(f.Sources) == 0 {
			s.Advise(OfServer, "%s is %s, which a clone needs too: initialise each empty server with that value", name, v[name])
		}
	}
	if v["binlog_format"] != "ROW" && f.Replicas > 0 {
		s.Advise(OfReplication, "binlog_format is %s, so the replicas' rows may differ unnoticed. It becomes ROW, with which such a row can stop a replica: "+
			"`zeroctl setup --arm` compares the rows, and says what to rebuild", v["binlog_format"])
	}
	if f.Events > 0 && !f.On("event_scheduler") && len(f.Sources) == 0 {
		names, err := a.EnabledEvents(ctx)
		if err != nil {
			return err
		}
		s.Advise(OfServer, "event_scheduler is off, and the agent will turn it on. An adoption first disables the events that do not run now (%s): "+
			"start those that you need with ALTER EVENT ... ENABLE afterwards", strings.Join(names, ", "))
	}
	if len(f.Sources) > 0 {
		return nil
	}
	return s.bequest(ctx, a, v)
}

// asAgent runs the agent's own checks with the administrator's login.
func (s *Survey) asAgent(ctx context.Context, a Admin, f Facts) error {
	if f.Supported() != nil || f.Flavor() == mysql.MySQL && !f.On("performance_schema") { // each is an obstacle that hides the rest
		return nil
	}
	db, err := mysql.New(mysql.Config{
		Address: "localhost:" + f.Port(), Socket: a.Socket, User: a.User, Password: func() (string, error) { return a.Password, nil },
		AdminUsers: []string{"root", AgentUser}, StatementTimeout: sessionTimeout,
	})
	if err != nil {
		return err
	}
	defer db.Close() // nothing was written
	ready, err := db.Readiness(ctx, nil)
	if err != nil {
		return err
	}
	for _, h := range ready.Hazards {
		if !slices.Contains(forgetReadOnly, h.SQL) {
			s.unsafe(f, "%s is %s, and %s. %s", h.Name, h.Value, h.Effect, strings.TrimSuffix(h.Remedy, "."))
		}
	}
	view, err := db.ClientView(ctx)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(view.Filters)) {
		s.unsafe(f, "%s is %s, so a failover could lose the rows that it leaves out: remove it from the option files, and restart the server", name, view.Filters[name])
	}
	writers, err := db.Bypass(ctx)
	s.Advice = append(s.Advice, about(OfAccounts, writers, "read_only does not stop %s, so zero will refuse switchovers: REVOKE SUPER, READ_ONLY ADMIN ON *.* FROM each")...)
	return err
}

// take adds the remarks of package survey, and returns its error.
func (s *Survey) take(ctx context.Context, area Area, look func(context.Context) ([]survey.Remark, error), p Prospect) error {
	found, err := look(ctx)
	for _, r := range found {
		switch {
		case r.ForHost && p.ClientAddress:
		case r.Stops:
			s.Obstacles = append(s.Obstacles, Remark{area, r.Text, r.Names})
		default:
			s.Advice, s.ForHosts = append(s.Advice, Remark{area, r.Text, r.Names}), s.ForHosts || r.ForHost
		}
	}
	return err
}
