package exchange

import (
	"errors"
	"regexp"
	"strings"

	"github.com/zerokeeper/zero/fsm"
)

const macroPattern = `\{\$[A-Z0-9_.]+(?::[^}]*)?\}`

var (
	userMacro = regexp.MustCompile(macroPattern)
	// keyParameter matches a quoted or an unquoted parameter of an item key.
	keyParameter = regexp.MustCompile(`"(?:\\"|[^"])*"|(?:` + macroPattern + `|[^\[\], "])(?:` + macroPattern + `|[^\],])*`)
)

// expandKey replaces the user macros in a key's parameters. Agents know no macros, so their server does this.
// A value stays one parameter, whatever it contains. An unknown macro stays as it is.
func (s *Server) expandKey(key string, macros map[string]*fsm.MonitorMacro) (string, error) {
	name, parameters, _ := strings.Cut(key, "[")
	if !strings.Contains(parameters, "{$") {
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
		text = userMacro.ReplaceAllStringFunc(text, lookUp)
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

// macrosOf returns a host's macros and the global macros by name. The host's macros win.
func macrosOf(state *fsm.State, host string) map[string]*fsm.MonitorMacro {
	macros := make(map[string]*fsm.MonitorMacro)
	for _, m := range append(state.MonitorMacros(""), state.MonitorMacros(host)...) {
		macros[m.Name] = m
	}
	return macros
}
