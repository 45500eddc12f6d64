package mysql

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/digest"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/slowlog"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
)

const (
	codeSyntax     = 1064 // ER_PARSE_ERROR
	codeServerLost = 2013 // what a client calls an answer that breaks off

	digestsPerPage = 48  // fit into a frame, however JSON escapes them
	maxShownName   = 256 // bytes of a database's name, which a client chooses
)

// syntaxError stands for each statement that a server cannot parse, because its literals cannot be told from the rest.
var syntaxError = []byte("syntax error")

// queryWatch is what a Server records about statements.
type queryWatch struct {
	table   *digest.Table // nil: statements are neither counted nor timed
	slow    *slowlog.Log  // nil: none
	slowAt  func() time.Duration
	started time.Time
}

func (w *queryWatch) open(cfg Config) (err error) {
	w.started, w.slowAt = time.Now(), cfg.SlowLogTime
	if w.slowAt == nil {
		w.slowAt = func() time.Duration { return time.Second }
	}
	if cfg.Digests || cfg.SlowLog != "" {
		w.table = digest.NewTable()
	}
	if cfg.SlowLogSize <= 0 {
		cfg.SlowLogSize = DefaultSlowLogSize
	}
	if cfg.SlowLog != "" {
		w.slow, err = slowlog.Open(cfg.SlowLog, cfg.SlowLogSize, cfg.Logger)
	}
	return err
}

// DefaultSlowLogSize is the default of Config.SlowLogSize, in bytes.
const DefaultSlowLogSize = 256 << 20

func (w *queryWatch) close() {
	if w.slow != nil {
		w.slow.Close()
	}
}

// now reads only the monotonic clock.
func (w *queryWatch) now() time.Duration { return time.Since(w.started) }

// activity is a session's running or latest statement. Other goroutines read the atomic fields.
type activity struct {
	statement atomic.Pointer[digest.Statement]
	database  atomic.Pointer[string]
	since     atomic.Int64 // queryWatch.now at the statement's start, and then at its end

	rows, affected uint64
	refusal        uint16        // the proxy's own latest error
	sent           time.Duration // when the statement last went to a server; only for the slow log
	server         string
}

// shapeOf returns the digest of a statement's text, or nil without digests.
func (s *session) shapeOf(cmd *frontend.Command, text []byte) *digest.Statement {
	table := s.srv.queries.table
	if table == nil {
		return nil
	}
	mode := s.state.Mode()
	return table.Find(s.user.HostGroup, text, digest.Mode{
		NoBackslash: mode.NoBackslashEscapes, AnsiQuotes: mode.ANSIQuotes, Truncated: !cmd.Complete,
	})
}

// timed calls exchange, and adds the time and the rows to the digest st and to the slow log. With a nil st it measures nothing.
func (s *session) timed(ctx context.Context, x *exchange, st *digest.Statement) error {
	if st == nil {
		return s.exchange(ctx, x)
	}
	w, a := &s.srv.queries, &s.activity
	began := w.now()
	a.rows, a.affected, a.refusal, a.server = 0, 0, 0, ""
	a.since.Store(int64(began))
	if a.statement.Load() != st {
		a.statement.Store(st)
	}
	database := a.showDatabase(s.state.Database())

	err := s.exchange(ctx, x)

	ended, code := w.now(), a.refusal
	a.since.Store(int64(ended))
	if x.Err != nil {
		code = x.Err.Code
	} else if err != nil && code == 0 {
		code = codeServerLost
	}
	if code == codeSyntax {
		st = w.table.Find(st.Group, syntaxError, digest.Mode{})
		a.statement.Store(st)
	}
	sample := digest.Sample{Took: ended - began, Rows: a.rows, Affected: a.affected, Failed: code != 0, Kind: kindOf(x.Info), User: s.user.Name, Database: database}
	w.table.Record(st, &sample)
	if w.slow != nil && sample.Took >= w.slowAt() {
		waited := sample.Took
		if a.server != "" {
			waited = a.sent - began
		}
		w.slow.Add(slowlog.Entry{
			End: time.Now(), Took: sample.Took, Waited: waited, User: s.user.Name, Host: s.client.Host(), Database: database, Connection: s.client.ID,
			Group: st.Group, Server: a.server, Rows: a.rows, Affected: a.affected, Error: code, Digest: st.ID, Text: st.Text,
		})
	}
	return err
}

// showDatabase publishes the session's database for the list of sessions, and returns it.
func (a *activity) showDatabase(database string) string {
	name := shownName(database)
	if shown := a.database.Load(); shown != nil && *shown == name {
		return *shown
	}
	own := string([]byte(name)) // without the memory of a longer name
	a.database.Store(&own)
	return own
}

func shownName(name string) string { return clip.Head(name, maxShownName) }

// sending notes that the statement's wait is over.
func (a *activity) sending(w *queryWatch, b *backend.Conn) {
	if w.slow != nil {
		a.sent, a.server = w.now(), b.Primary.Address
	}
}

func kindOf(info *sqltext.Analysis) digest.Kind {
	switch {
	case info.Class == sqltext.ClassRead:
		return digest.Read
	case info.Class >= sqltext.ClassDML:
		return digest.Write
	}
	return digest.Other
}

// Digests returns a page of the statements that the Server has counted. The first page is at 0.
func (srv *Server) Digests(from int) api.ProxyDigestsAnswer {
	if srv.queries.table == nil {
		return api.ProxyDigestsAnswer{Unanswered: "it counts no statements (--digests=false)"}
	}
	rows, displaced, next := srv.queries.table.Page(from, digestsPerPage)
	page := api.ProxyDigestsAnswer{Displaced: figuresOf(displaced), Next: next}
	for _, r := range rows {
		page.Digests = append(page.Digests, api.QueryDigest{
			ID: r.ID, HostGroup: r.Group, Text: r.Text, QueryFigures: figuresOf(r.Figures), User: r.User, Database: r.Database, Serial: r.Serial,
		})
	}
	return page
}

func figuresOf(f digest.Figures) api.QueryFigures {
	return api.QueryFigures{
		Calls: f.Calls, Errors: f.Errors, Rows: f.Rows, Affected: f.Affected, TotalUS: uint64(f.Total.Microseconds()), MaxUS: uint64(f.Max.Microseconds()),
	}
}

// StatementCounts returns how many statements each host group has had. It is nil if the Server counts none.
func (srv *Server) StatementCounts() map[string]api.StatementCount {
	if srv.queries.table == nil {
		return nil
	}
	counts := map[string]api.StatementCount{}
	for group, sum := range srv.queries.table.Totals() {
		counts[group] = api.StatementCount{Calls: sum.Calls, Errors: sum.Errors}
	}
	return counts
}
