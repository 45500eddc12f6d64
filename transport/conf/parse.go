package conf

import (
	"fmt"
	"slices"

	"github.com/goccy/go-yaml/ast"

	"github.com/zerokeeper/zero/transport/literal"
)

// Parse reads and validates a document. Its error is an *[Errors] that matches [ErrInvalid]. Parse is pure: it
// checks only the syntax of secret references.
func Parse(content []byte, opts Options) (*Config, error) {
	p := &reader{opts: opts, findings: &findings{}}
	c, _ := p.read(content)
	if err := p.err(); err != nil {
		return nil, err
	}
	sortIssues(p.warnings)
	c.Warnings, c.doubts, c.ambiguous, c.later = p.warnings, p.doubts, p.ambiguous, p.later
	c.digest = Digest(content)
	return c, nil
}

// reader builds a Config from a document.
type reader struct {
	*findings
	opts    Options
	routing bool // see Config.routing
	newer   bool // see Config.newer

	readLists map[string]*mapping // the host groups that have the key read, by name
}

// read returns a document's configuration and its tree. Both are valid only if no error was found.
func (p *reader) read(content []byte) (c *Config, root *ast.MappingNode) {
	text := checkSource(p.findings, content)
	if len(p.errors) > 0 {
		return nil, nil
	}
	if root = parseDocument(p.findings, text); root != nil {
		c = p.config(root)
	}
	if len(p.errors) > 0 {
		if line, column, advice := literal.Stray(string(text)); line > 0 {
			p.errorf(position{line, column}, "", "%s", advice)
		}
	}
	return c, root
}

func (p *reader) config(tree *ast.MappingNode) *Config {
	root := newMapping(p.findings, tree, "", "")
	c := &Config{Edition: readEdition(root), explicit: readExplicit(tree)}
	p.addDefaults(root, tree, c.Edition)
	basic := root.section("basic", "basic")
	if !root.has("basic") {
		root.fail("basic", "is required")
	}
	// A broken basic section is one error, not one more for each group.
	account := account{given: true}
	if basic != nil {
		p.require(basic, "config_name")
		c.Name = basic.name("config_name")
		c.SlowLogTime = basic.duration("slow_log_time").or(presetTime("basic.slow_log_time"))
		c.PushWhenFail = basic.boolean("push_when_fail").or(false)
		c.ServiceAddress = readServiceAddress(basic)
		c.ReadsWithoutLease = p.readsWithoutLease(basic)
		c.UnpinAfterRoutines = basic.boolean("unpin_after_routines").or(false)
		account = p.account(basic)
	}
	c.StopService = p.stopService(root)

	section := root.section("switch", "switch")
	global := readSwitch(section)
	c.Switch = global.resolve()
	checkSwitch(section, c.Switch)

	p.hostGroups(root, c, account, global)
	checkCandidates(section, c.Switch, c.HostGroups, "any host group")
	p.users(root, c)
	p.checkReadLists(c)
	c.Notify = p.receivers(root)
	c.routing, c.newer = p.routing, p.newer
	return c
}

func (p *reader) stopService(root *mapping) StopService {
	s := root.section("stop_service", "stop_service")
	p.routing = p.routing || s != nil && s.has("enabled")
	if s != nil && !s.has("enabled") {
		root.warnf(root.where("stop_service"), "stop_service", "has no effect without enabled: true")
	}
	return StopService{
		Enabled:          s != nil,
		Active:           s.boolean("enabled").or(false),
		CloseMySQL:       s.boolean("offline_on_lost_keeper").or(false),
		RejectedSwitches: int(s.integer("offline_swh_rejected_num").or(preset("stop_service.offline_swh_rejected_num"))),
		DownGroups:       max(1, int(s.integer("offline_down_host_num").or(preset("stop_service.offline_down_host_num")))),
		Recover:          s.boolean("offline_recover").or(true),
	}
}

// require reports keys that are absent.
func (p *reader) require(m *mapping, names ...string) {
	for _, name := range names {
		if !m.has(name) {
			m.fail(name, "is required")
		}
	}
}

// account is a user and its password.
type account struct {
	user     string
	password Ref
	// given reports that either key is present, valid or not.
	given bool
}

func (p *reader) account(m *mapping) account {
	a := account{given: m.has("user") || m.has("password")}
	if m.has("user") {
		a.user = m.account("user")
	}
	if m.has("password") {
		a.password, _ = m.password("password", p.opts.Dev)
		if !m.has("user") {
			m.fail("password", "there is no user beside it; give both or none")
		}
	} else if m.has("user") && !p.opts.Dev {
		m.fail("user", "there is no password beside it; give both or none")
	}
	return a
}

func (p *reader) users(root *mapping, c *Config) {
	entries := root.list("users", MaxUsers)
	if !root.has("users") && !slices.ContainsFunc(c.HostGroups, func(g HostGroup) bool { return g.ServerAccounts }) {
		p.warnf(root.at, "users", "there are none: no client can log in")
	}
	names := map[string]int{}
	for i, m := range entries {
		if m == nil {
			continue
		}
		u := p.user(m, c)
		for _, u.Name = range m.userNames(u) {
			first, twice := names[u.Name]
			switch {
			case u.Name == "":
			case twice && u.Listed:
				m.fail("names", "%s is in users[%d] already", u.Name, first)
			case twice:
				m.fail("name", "is the same as in users[%d]", first)
			case len(c.Users) == maxAllUsers:
				root.fail("users", "names more than %d users", maxAllUsers)
				return
			default:
				names[u.Name] = i
				if !u.Mapped {
					u.BackendUser = u.Name
				}
				c.Users = append(c.Users, u)
			}
		}
	}
}

func (p *reader) user(m *mapping, c *Config) User {
	if !m.has("names") {
		p.require(m, "name")
	}
	p.require(m, "host_group")
	u := User{
		Name:           m.account("name"),
		MaxConnections: int(m.integer("max_connections").or(preset("users[].max_connections"))),
		HostGroup:      m.name("host_group"),
		RequireTLS:     m.boolean("require_tls").or(false),
		Mapped:         m.has("backend_user"),
	}
	p.readOwner(m, c, &u)
	u.Password, _ = m.password("password", p.opts.Dev)
	p.access(m, &u)
	if u.HostGroup != "" {
		if _, known := c.HostGroup(u.HostGroup); !known {
			m.fail("host_group", "there is no host group %s", u.HostGroup)
		}
	}
	p.readSplit(m, c, &u)
	p.noteNewer(m)
	u.Replay = m.boolean("replay").or(false)
	u.ReadBinlog = m.boolean("read_binlog").or(false)
	u.BackendUser, u.BackendPassword = u.Name, u.Password
	if u.Mapped {
		u.BackendUser = m.account("backend_user")
		u.BackendPassword, _ = m.password("backend_password", p.opts.Dev)
		if !m.has("backend_password") && !p.opts.Dev {
			m.fail("backend_user", "there is no backend_password beside it; give both or none")
		}
	} else if m.has("backend_password") {
		m.fail("backend_password", "there is no backend_user beside it; give both or none")
	}
	return u
}

// indexed is the path of an entry of a list.
func indexed(path string, i int) string { return fmt.Sprintf("%s[%d]", path, i) }

// groupNamed reports whether a group of that name was read.
func groupNamed(groups []HostGroup, name string) bool {
	return slices.ContainsFunc(groups, func(g HostGroup) bool { return g.Name == name })
}
