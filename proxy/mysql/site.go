package mysql

import (
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/outcome"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// errStandby keeps the words of a server's refusal that frameworks look for. It must fit into the bytes of that
// refusal, which it overwrites in the buffer.
func errStandby() *packet.Error {
	return packet.Errorf(packet.CodeReadOnly, packet.StateGeneral, "This site is a standby, running with the --read-only option: write at the main site")
}

func errFrozen(group string) *packet.Error {
	return packet.Errorf(packet.CodeReadOnly, packet.StateGeneral,
		"host group [%s] is frozen at this site, because the other site was promoted: connect to that site", group)
}

// CloseDemoted ends the sessions of a host group that has become a standby or is frozen, and returns their number. A held write
// fails with error 1290. A standby keeps the readers of its binary log. Call it while the gate is held.
func (srv *Server) CloseDemoted(group string, role api.SiteRole) int {
	ofGroup := func(s *session) bool { return s.user.Name != "" && s.user.HostGroup == group }
	if role.Role == api.SiteFrozen {
		return srv.endWhere(stopFrozen, ofGroup)
	}
	return srv.endWhere(stopDemoted, func(s *session) bool { return ofGroup(s) && !s.ctl.dumps.Load() && !s.user.isOtherSite() })
}

// isOtherSite reports whether the user is the one with which the other site follows this one.
func (u *User) isOtherSite() bool { return u.ReadBinlog && site.IsUser(u.Name) }

// writesAtStandby reports whether a command must not reach a standby's server (R49). read_only alone would let through
// MariaDB's privileged accounts, and FLUSH.
func (s *session) writesAtStandby(x *exchange) bool {
	if s.group.Site.Writes() || x.Info.Class < sqltext.ClassDML { // a demotion ends the session, so only the other role can be stale
		return false
	}
	if now, _ := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup); now.Site.Writes() {
		return false
	}
	t := outcome.TextOf(&s.state, &x.Statement)
	return x.Info == sqltext.InfoWrite || t.Mode.PlainlyLogs(t.SQL, func(table string) bool { return state.IsTemporary(&s.state, table) })
}

// sayStandby replaces a read-only server's refusal, the packet h, by errStandby.
func sayStandby(b *backend.Conn, h link.Head) link.Head {
	if refusal := packet.AppendERR(nil, errStandby()); len(h.Data) == h.Size && len(refusal) <= h.Size {
		return b.Shorten(h, refusal)
	}
	return h
}
