package api

// An operator sends these requests to the leader, which passes them on to one process of a proxy.
const (
	ProxyDigests     = "ProxyDigests"     // read-only: a page of the statements that the proxy has counted
	ProxySessions    = "ProxySessions"    // read-only: a page of the proxy's sessions
	ProxySessionKill = "ProxySessionKill" // ends a session or its statement
)

// ProxyDigestsRequest asks for one page.
type ProxyDigestsRequest struct {
	Proxy string `json:"proxy"`          // ID or CLUSTER/ID
	From  int    `json:"from,omitempty"` // Next of the page before
}

// ProxyDigestsAnswer is one page. Its figures count from the start of the process.
type ProxyDigestsAnswer struct {
	Unanswered string        `json:"unanswered,omitempty"` // why the proxy gave no page
	Process    string        `json:"process,omitempty"`    // the incarnation that counted
	Digests    []QueryDigest `json:"digests,omitempty"`
	Displaced  QueryFigures  `json:"displaced"`      // of the statements that lost their rows on this page
	Next       int           `json:"next,omitempty"` // 0: this page is the last
}

// QueryDigest counts the statements of a host group that differ only in their literals.
type QueryDigest struct {
	ID        string `json:"id"`
	HostGroup string `json:"hostGroup"`
	Text      string `json:"text"` // without literals
	QueryFigures
	User     string `json:"user"` // of the latest call
	Database string `json:"database"`
	Serial   uint64 `json:"serial,omitempty"` // changes when a displaced statement returns, and counts from 0 again
}

// QueryFigures are sums over statements. Times are microseconds.
type QueryFigures struct {
	Calls    uint64 `json:"calls"`
	Errors   uint64 `json:"errors"`
	Rows     uint64 `json:"rows"` // sent to clients
	Affected uint64 `json:"affected"`
	TotalUS  uint64 `json:"totalUs"`
	MaxUS    uint64 `json:"maxUs"`
}

// ProxySessionsRequest asks for the sessions that match, by rising id. An empty field matches all.
type ProxySessionsRequest struct {
	Proxy     string `json:"proxy"`
	After     uint32 `json:"after,omitempty"` // Next of the page before
	ID        uint32 `json:"id,omitempty"`
	User      string `json:"user,omitempty"`
	HostGroup string `json:"hostGroup,omitempty"`
}

// ProxySessionsAnswer is one page.
type ProxySessionsAnswer struct {
	Unanswered string          `json:"unanswered,omitempty"` // why the proxy gave no page
	Sessions   []ClientSession `json:"sessions,omitempty"`
	Next       uint32          `json:"next,omitempty"` // 0: this page is the last
}

// ClientSession is a client's connection to a proxy.
type ClientSession struct {
	ID        uint32 `json:"id"` // as the client knows it
	User      string `json:"user"`
	Client    string `json:"client"`
	HostGroup string `json:"hostGroup"`
	Database  string `json:"database"`
	// State is login, idle, transaction (idle within one), running, or waiting (for a switch, a server or the pool).
	State string `json:"state"`
	// ForMS is how long the statement has run, or the session has been idle; -1 if the proxy does not time statements.
	ForMS     int64  `json:"forMs"`
	Server    string `json:"server,omitempty"` // empty: the session has no server connection
	Thread    uint32 `json:"thread,omitempty"` // the server's id of that connection
	Pinned    string `json:"pinned,omitempty"` // why the session cannot give that connection back to the pool
	Digest    string `json:"digest,omitempty"` // of the running or latest statement
	Statement string `json:"statement,omitempty"`
}

// ProxySessionKillRequest names a session. User guards against an id that has passed to another client.
type ProxySessionKillRequest struct {
	Proxy  string `json:"proxy"`
	ID     uint32 `json:"id"`
	User   string `json:"user"`
	Query  bool   `json:"query,omitempty"` // only the statement ends
	Reason string `json:"reason,omitempty"`
}

// ProxySessionKillAnswer says that the session, or its statement, has ended.
type ProxySessionKillAnswer struct {
	// Running is why the server may go on with the statement of a closed session.
	Running string `json:"running,omitempty"`
}
