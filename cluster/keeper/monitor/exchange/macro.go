package exchange

import (
	"errors"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/fsm"
)

// macroPattern matches a user macro or a built-in macro.
const macroPattern = `\{(?:\$[A-Z0-9_.]+(?::[^}]*)?|[A-Z.]+)\}`

var (
	anyMacro = regexp.MustCompile(macroPattern)
	// keyParameter matches a quoted or an unquoted parameter of an item key.
	keyParameter = regexp.MustCompile(`"(?:\\"|[^"])*"|(?:` + macroPattern + `|[^\[\], "])(?:` + macroPattern + `|[^\],])*`)
)

// expandKey replaces the macros in a key's parameters. Agents know no macros, so their server does this.
// A value stays one parameter, whatever it contains. An unknown macro stays as it is.
func (s *Server) expandKey(key string, macros map[string]*fsm.MonitorMacro) (string, error) {
	name, parameters, _ := strings.Cut(key, "[")
	if !strings.Contains(parameters, "{") {
		return key, nil
	}
	var failed error
	lookUp := func(macro string) string {
		m := macros[storedName(macro)]
		if m == nil {
			return macro
		}
		value, err := s.macroValue(m)
		failed = errors.Join(failed, err)
		return value
	}
	parameters = keyParameter.ReplaceAllStringFunc(parameters, func(parameter string) string {
		text, quoted := parameter, parameter[0] == '"'
		if quoted {
			text = strings.ReplaceAll(text[1:len(text)-1], `\"`, `"`)
		}
		text = anyMacro.ReplaceAllStringFunc(text, lookUp)
		needsQuotes := strings.ContainsAny(text, ",]") || strings.IndexAny(text, `" [`) == 0
		switch quotable := !strings.HasSuffix(text, `\`); {
		case quotable && (quoted || needsQuotes):
			return `"` + strings.ReplaceAll(text, `"`, `\"`) + `"`
		case needsQuotes:
			return parameter // the syntax of keys cannot express this value
		}
		return text
	})
	return name + "[" + parameters, failed
}

// storedName cuts the context from a macro, because no stored macro has a context.
func storedName(macro string) string { return macro[:strings.IndexAny(macro, ":}")] + "}" }

// macrosOf returns a host's built-in macros, its own and the global macros by name. Its own win over the global.
func macrosOf(state *fsm.State, host string) map[string]*fsm.MonitorMacro {
	macros := make(map[string]*fsm.MonitorMacro)
	for _, m := range append(state.MonitorMacros(""), state.MonitorMacros(host)...) {
		macros[m.Name] = m
	}
	if h := state.MonitorHost(host); h != nil {
		for name, value := range builtInMacros(h) {
			macros[name] = &fsm.MonitorMacro{Name: name, Value: value}
		}
	}
	return macros
}

// builtInMacros gives a host without an address the loopback address, because its own agent runs the check.
func builtInMacros(h *fsm.MonitorHost) map[string]string {
	conn, port, err := net.SplitHostPort(h.Address)
	if err != nil {
		conn, port = "127.0.0.1", strconv.Itoa(defaultAgentPort)
	}
	ip, dns := conn, ""
	if _, err := netip.ParseAddr(conn); err != nil {
		ip, dns = "", conn
	}
	return map[string]string{
		"{HOST.HOST}": h.Name, "{HOST.NAME}": h.Name, "{HOSTNAME}": h.Name,
		"{HOST.CONN}": conn, "{HOST.IP}": ip, "{IPADDRESS}": ip, "{HOST.DNS}": dns, "{HOST.PORT}": port,
	}
}
