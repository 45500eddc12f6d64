package mysql

import (
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// functionsOf returns what sqltext.Classify must know about the functions of a server. g is nil for an unknown server.
func (srv *Server) functionsOf(g *ServerGreeting) map[string]bool {
	version := ""
	if g != nil {
		version = g.Version
	}
	if known, ok := srv.functions.Load(version); ok {
		return known.(map[string]bool)
	}
	functions := make(map[string]bool)
	for _, name := range sqltext.MissingFunctions(version) {
		functions[name] = false
	}
	for _, name := range srv.cfg.PureFunctions {
		functions[strings.ToUpper(name)] = true
	}
	srv.functions.Store(version, functions)
	return functions
}
