package api

import (
	"cmp"
	"fmt"
	"strings"
)

const secondsPerDay = 86_400

// Normalize fills in defaults, and checks the syntax of every object. It refuses an object that appears twice.
// The error is a BadRequest.
func (r *MonitorPutRequest) Normalize() error {
	return cmp.Or(
		normalizeAll(r.Proxies, (*MonitorProxy).Normalize, func(p MonitorProxy) string { return "proxy " + p.Name }),
		normalizeAll(r.Hosts, (*MonitorHost).Normalize, func(h MonitorHost) string { return "host " + h.Name }),
		normalizeAll(r.Items, (*MonitorItem).Normalize, func(i MonitorItem) string { return "item " + i.Host + ":" + i.Key }),
		normalizeAll(r.Macros, (*MonitorMacro).Normalize, func(m MonitorMacro) string { return "macro " + strings.TrimPrefix(m.Host+":", ":") + m.Name }),
		normalizeAll(r.Rules, (*MonitorRule).Normalize, func(r MonitorRule) string { return "rule " + r.Name }),
	)
}

func normalizeAll[T any](list []T, normalize func(*T) error, name func(T) string) error {
	seen := map[string]bool{}
	for i := range list {
		if err := normalize(&list[i]); err != nil {
			return err
		}
		n := name(list[i])
		if seen[n] {
			return Errorf(BadRequest, "%s appears twice", n)
		}
		seen[n] = true
	}
	return nil
}

// Normalize fills in defaults and checks the syntax.
func (p *MonitorProxy) Normalize() error {
	mode := require(p.ConfigEveryS == 0 && p.DataEveryS == 0, "an active proxy sets its own intervals: leave them out, or give the address of a passive proxy")
	if p.Address != "" {
		mode = cmp.Or(
			require(len(p.Allow) == 0, "a passive proxy never calls the keepers: leave out the allow-list"),
			fillSeconds("configuration interval", &p.ConfigEveryS, 60, 7*secondsPerDay),
			fillSeconds("data interval", &p.DataEveryS, 1, 3600),
		)
	}
	return invalid("proxy", p.Name, checkProxyName("name", p.Name), mode,
		fillAddress(&p.Address, "10051"), fillAllow(&p.Allow, p.Address == ""), checkLine("subject", p.Subject, 1024))
}

// Normalize fills in defaults and checks the syntax.
func (h *MonitorHost) Normalize() error {
	return invalid("host", h.Name, checkName("name", h.Name), checkLine("proxy", h.Proxy, 128),
		fillAddress(&h.Address, "10050"), fillAllow(&h.Allow, h.Proxy == ""), checkLine("datasource", h.Datasource, 300),
		require(h.Proxy == "" || len(strings.Join(h.Allow, ",")) <= 255, "a proxy takes an allow-list of at most 255 characters: use wider prefixes"),
		require(h.Datasource == "" || h.Proxy != "" && h.Address != "", "a host with a database server needs a proxy and an address, because only a proxy reports availability"))
}

// Normalize fills in defaults and checks the syntax.
func (i *MonitorItem) Normalize() error {
	i.Type, i.ValueType = cmp.Or(i.Type, "agent"), cmp.Or(i.ValueType, "float")
	delay := require(i.DelayS == 0, "a trapper has no interval")
	if i.Type != "trapper" {
		delay = fillSeconds("interval", &i.DelayS, 60, secondsPerDay)
	}
	problems := []error{
		checkName("host", i.Host), checkItemKey(i.Key), MonitorItemTypes.check("type", i.Type), MonitorValueTypes.check("value type", i.ValueType),
		delay, require(len(i.Steps) <= 16, "an item has at most 16 steps"),
		require(i.TimeoutS >= 0 && i.TimeoutS <= 600, "the timeout is %d s: want 1 to 600 s", i.TimeoutS),
		require(i.TimeoutS == 0 || i.Type != "trapper" && i.Type != "internal", "an item of the type %s has no timeout", i.Type),
	}
	for _, s := range i.Steps {
		problems = append(problems, MonitorStepTypes.check("step", s.Type), checkLine("text of a step", strings.Join(s.Params, " "), 1024),
			require(len(s.Params) == stepParams[s.Type], "step %s has %d parameters: want %d", s.Type, len(s.Params), stepParams[s.Type]))
	}
	return invalid("item", i.Host+":"+i.Key, problems...)
}

// Normalize checks the syntax.
func (m *MonitorMacro) Normalize() error {
	return invalid("macro", m.Name,
		require(len(m.Name) <= 255 && macroSyntax.MatchString(m.Name), "want a name such as {$MYSQL.PORT}, in single quotes in a shell"),
		checkLine("host", m.Host, 128), checkLine("value", m.Value, 2048), checkSecret(m.Secret),
		require(m.Value == "" || m.Secret == "", "give a value or a secret, not both"))
}

// Normalize fills in defaults and checks the syntax.
func (r *MonitorRule) Normalize() error {
	r.Range = strings.ReplaceAll(r.Range, ", ", ",")
	problems := []error{
		checkName("name", r.Name), checkProxyName("proxy", r.Proxy), checkRange(r.Range), fillSeconds("interval", &r.DelayS, 3600, 7*secondsPerDay),
		require(len(r.Checks) >= 1 && len(r.Checks) <= 16, "a rule needs 1 to 16 checks"),
	}
	for _, c := range r.Checks {
		ports, key := checkPorts(c.Ports), require(c.Key == "", "only an agent check has a key")
		switch c.Type {
		case "icmp":
			ports = require(c.Ports == "", "an icmp check has no ports")
		case "agent":
			key = checkItemKey(c.Key)
		}
		problems = append(problems, MonitorCheckTypes.check("check", c.Type), ports, key)
	}
	return invalid("rule", r.Name, problems...)
}

// Normalize fills in defaults and checks the syntax.
func (t *MonitorTaskRequest) Normalize() error {
	if t.Command != "" {
		t.Via = cmp.Or(t.Via, "agent")
	}
	var login error
	switch keys := t.PublicKeySecret + t.PrivateKeySecret; t.Via {
	case "", "agent", "proxy":
		login = require(t.Port == 0 && t.Username+t.PasswordSecret+keys == "", "only ssh and telnet take a port, a user and secrets")
	case "ssh", "telnet":
		login = cmp.Or(
			require(t.Username != "", "%s needs a user", t.Via), require(t.Port >= 0 && t.Port <= 65535, "no port %d", t.Port),
			require(keys == "" || t.Via == "ssh" && t.PublicKeySecret != "" && t.PrivateKeySecret != "", "a login by key needs ssh and both keys"),
		)
	default:
		login = fmt.Errorf("cannot run a command via %.40q: want agent, proxy, ssh or telnet", t.Via)
	}
	return invalid("task for host", t.Host, checkName("host", t.Host),
		require((t.Key == "") != (t.Command == ""), "give either an item's key or a command"),
		require(t.Key == "" || t.Via == "", "via applies only to a command"),
		checkLine("key", t.Key, 2048), require(len(t.Command) <= 4096 && !strings.ContainsRune(t.Command, 0), "a command has at most 4096 bytes and no NUL"),
		fillSeconds("TTL", &t.TTLS, 600, secondsPerDay), login, checkLine("user", t.Username, 64),
		checkSecret(t.PasswordSecret), checkSecret(t.PublicKeySecret), checkSecret(t.PrivateKeySecret))
}
