package mysql

import "github.com/zerokeeper/zero/proxy/mysql/internal/backend"

// checkLogin adds the questions that may refuse a client whom the server has let in. They share the round trip that follows
// each login, and each renewal of a pooled connection.
func (srv *Server) checkLogin(batch *backend.Batch, login backend.Login) {
	srv.admitClear(batch, login)
	if login.Check != nil {
		login.Check(batch, login)
	}
}
