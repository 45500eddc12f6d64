package mysql

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// sessionsPageBytes bounds a page of sessions as JSON, in which a byte of text may take six.
const sessionsPageBytes = 400 << 10

// Sessions returns a page of the sessions that match.
func (srv *Server) Sessions(r api.ProxySessionsRequest) (page api.ProxySessionsAnswer) {
	all := slices.DeleteFunc(srv.all(), func(s *session) bool { return s.client.ID <= r.After || r.ID != 0 && s.client.ID != r.ID })
	slices.SortFunc(all, func(a, b *session) int { return cmp.Compare(a.client.ID, b.client.ID) })
	size := 0
	for _, s := range all {
		v := s.view()
		if r.User != "" && v.User != r.User || r.HostGroup != "" && v.HostGroup != r.HostGroup {
			continue
		}
		page.Sessions = append(page.Sessions, v)
		if size += 700 + 6*(len(v.User)+len(v.Database)+len(v.Pinned)+len(v.Statement)); size > sessionsPageBytes {
			page.Next = s.client.ID
			break
		}
	}
	return page
}

// view describes the session to another goroutine.
func (s *session) view() api.ClientSession {
	s.ctl.mu.Lock()
	defer s.ctl.mu.Unlock()
	v := api.ClientSession{ID: s.client.ID, User: s.user.Name, Client: s.client.Remote, HostGroup: s.user.HostGroup, State: "running", ForMS: -1}
	if name := s.activity.database.Load(); name != nil {
		v.Database = *name
	}
	switch {
	case s.user.Name == "":
		v.State = "login"
	case s.ctl.idle.waiting(): // the session's goroutine does not change its state meanwhile
		v.State, v.Database = "idle", shownName(s.state.Database())
		if s.state.InTransaction() {
			v.State = "transaction"
		}
	case s.ctl.wait != nil:
		v.State = "waiting"
	}
	if b := s.ctl.backend; b != nil {
		v.Server, v.Thread = b.Primary.Address, b.ThreadID
	}
	if r := s.ctl.reading; r != nil && r.conn != nil {
		v.Server, v.Thread = r.conn.Primary.Address, r.conn.ThreadID
	}
	v.Pinned = shownName(s.ctl.pinned.Text)
	if since := s.activity.since.Load(); since != 0 && s.srv.queries.table != nil {
		v.ForMS = (s.srv.queries.now() - time.Duration(since)).Milliseconds()
	}
	if st := s.activity.statement.Load(); st != nil {
		v.Digest, v.Statement = st.ID, st.Text
	}
	return v
}

// KillSession ends a session or its statement for an operator. The server gets a KILL from the session's own account, unless the
// statement is committing. A session ends even if the server cannot be told. Errors are of package api.
func (srv *Server) KillSession(ctx context.Context, r api.ProxySessionKillRequest) (answer api.ProxySessionKillAnswer, _ error) {
	gone := api.Errorf(api.KeyMissing, "the proxy has no session %d of user %q any more", r.ID, r.User)
	target := srv.session(r.ID)
	if target == nil {
		return answer, gone
	}
	target.ctl.mu.Lock()
	owner := target.user
	target.ctl.mu.Unlock()
	if owner.Name != r.User {
		return answer, gone
	}
	found, err := srv.killFor(ctx, owner, srv.loginParams(srv.account(owner)), r.ID, r.Query)
	switch {
	case !found:
		return answer, gone
	case err != nil && r.Query:
		return answer, api.Errorf(api.MySQLQuery, "the statement of session %d was not killed: %v", r.ID, err)
	case err != nil:
		answer.Running = err.Error()
		target.ctl.end(stopKilled)
	}
	return answer, nil
}
