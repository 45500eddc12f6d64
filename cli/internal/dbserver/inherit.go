package dbserver

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/fit"
	"github.com/zerokeeper/zero/transport/tuning"
)

// shownLength is where SHOW VARIABLES may cut a value.
const shownLength = 1023

var (
	plainText = regexp.MustCompile(`^[ -~\t\r\n]*$`)
	// onlySets matches SET statements that name no table or routine. For a session without a database, that would take a dot.
	onlySets  = regexp.MustCompile(`(?i)^(\s*SET\s(@@\w+\.|\d\.\d|[^;.])*(;\s*|$))*$`)
	namedZone = regexp.MustCompile(`(?i)time_zone\W*[a-z]`)
)

// portable reports whether any server starts with that value, and admits zero's accounts, even while it is empty or read-only.
func portable(name, value string, empty bool) bool {
	switch {
	case len(value) >= shownLength || !plainText.MatchString(value):
		return false
	case name == "init_connect":
		return onlySets.MatchString(value) && !(empty && namedZone.MatchString(value))
	case name == "default_storage_engine":
		return slices.Contains([]string{"InnoDB", "MyISAM", "Aria"}, value)
	}
	return !slices.Contains([]string{"secure_file_priv", "ft_stopword_file", "innodb_ft_server_stopword_table"}, name)
}

// readVariables reads all global variables, which needs no privilege.
func (s session) readVariables(ctx context.Context) (Variables, error) {
	rows, err := s.query(ctx, showAllVariables)
	v := variablesOf(rows)
	if err != nil || !strings.HasPrefix(v["version"], "8.") {
		return v, err
	}
	rows, err = s.query(ctx, "SELECT IF(PLUGIN_STATUS = 'ACTIVE', 'ON', 'OFF') AS value FROM information_schema.PLUGINS WHERE PLUGIN_NAME = '"+fit.NativePassword+"'")
	for _, r := range rows {
		v[fit.NativePassword] = r["value"]
	}
	return v, err
}

// origins says who has set the variables, without their values.
func (a Admin) origins(ctx context.Context, v Variables) (tuning.Variables, error) {
	results, err := a.query(ctx, v.pick("SELECT VARIABLE_NAME AS name, GLOBAL_VALUE_ORIGIN AS origin FROM information_schema.SYSTEM_VARIABLES",
		"SELECT VARIABLE_NAME AS name, VARIABLE_SOURCE AS origin FROM performance_schema.variables_info WHERE VARIABLE_SOURCE <> 'COMPILED' "+
			"UNION ALL SELECT VARIABLE_NAME, 'STORED' FROM performance_schema.persisted_variables"))
	if err != nil {
		return nil, err
	}
	return tuning.VariablesOf(results[0]), nil
}

// bequest names the options of a primary that will not reach its other servers, or not outlast its own restart.
func (s *Survey) bequest(ctx context.Context, a Admin, v Variables) error {
	origins, err := a.origins(ctx, v)
	var bound, fleeting []string
	for _, name := range fit.Inherited() {
		switch o := origins[name]; {
		case o.Given && !portable(name, v[name], true):
			bound = append(bound, name)
		case o.Set && !o.Persisted:
			fleeting = append(fleeting, name)
		}
	}
	s.Advice = slices.Concat(s.Advice,
		about(OfServer, bound, "a joining server may not inherit %s, which can need a file, a plugin or a table: set that on each host once it has them"),
		about(OfServer, fleeting, "SET GLOBAL has changed %s, which joining servers inherit, and this one loses at a restart: put that into its option file, or undo it"))
	return err
}

// Inheritance is how a joining server differs from its primary in the inherited options.
type Inheritance struct {
	Values map[string]string // it takes these over
	Left   []string          // its owner has set these, or the primary's values are not portable
}

// Inherit compares the server with its primary, before the server's restart.
func (s *Server) Inherit(ctx context.Context, a Admin, primary Variables) (Inheritance, error) {
	in := Inheritance{Values: map[string]string{}}
	own, err := a.AllVariables(ctx)
	if err != nil {
		return in, err
	}
	origins, err := a.origins(ctx, own)
	if err != nil {
		return in, err
	}
	for _, name := range fit.Inherited() {
		want, there := primary[name]
		has, here := own[name]
		fleeting := origins[name].Set && !origins[name].Persisted
		switch {
		case !there || !here, want == has && !fleeting:
		case name == "skip_name_resolve" && s.Found.Empty(): // see SkipNames
		case origins[name].Given && !fleeting, !portable(name, want, s.Found.Empty()):
			in.Left = append(in.Left, name)
		default:
			in.Values[name] = want
		}
	}
	return in, nil
}

// InheritedFile sorts first, so that the owner's later edits of other files count. It stays when zero goes.
func (s *Server) InheritedFile() string { return s.file("00-inherited.cnf") }

var optionQuoting = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "\t", `\t`)

// WriteInherited sets the values in InheritedFile. Its other lines stay, because the server may run on them.
func (s *Server) WriteInherited(values map[string]string) error {
	if len(values) == 0 {
		return nil
	}
	old, err := os.ReadFile(s.InheritedFile())
	if errors.Is(err, fs.ErrNotExist) {
		old = []byte("# Written by zeroctl join, with the primary's values of that time. You may edit it.\n[mysqld]\n")
	} else if err != nil {
		return err
	}
	lines := strings.Split(strings.TrimSuffix(string(old), "\n"), "\n")
	for _, name := range slices.Sorted(maps.Keys(values)) {
		key := "loose_" + name + " = "
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, key) })
		lines = append(lines, key+`"`+optionQuoting.Replace(values[name])+`"`)
	}
	return durable.Write(s.InheritedFile(), []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}
