package console

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"reflect"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	apiPrefix = "/api/v1/"
	// home is the relative address of the fleet's page.
	home = "./"
)

// route is one value, as a page, as JSON, or both.
type route struct {
	name    string // of the template, and of the path below apiPrefix
	page    string // the page's relative address; empty: JSON only
	section string // of the navigation
	summary string // empty: a page only
	params  []param
	still   bool // the page does not refresh itself
	loader
}

// param is a query parameter. The first one of a page also goes into its title.
type param struct {
	name, means string
	required    bool
}

// loader makes a route's value, and knows its type.
type loader struct {
	load func(*request) (any, error)
	typ  reflect.Type
}

func loads[T any](load func(*request) (T, error)) loader {
	return loader{func(r *request) (any, error) { return load(r) }, reflect.TypeFor[T]()}
}

var (
	groupName     = param{"name", "the host group", true}
	serverAddress = param{"address", "the server's address or name", true}
	groupFilter   = param{"group", "only this host group", false}
	textFilter    = param{"q", "only rows with this text in a name or an address", false}
	clusterName   = param{"cluster", "the cluster; default: the first", false}
)

// routes is everything that the console shows. A test holds static/openapi.json to it.
var routes = []route{
	{name: "fleet", page: home, section: "Fleet", summary: "Findings, host groups, keepers and proxies", loader: loads(loadFleet),
		params: []param{textFilter}},
	{name: "group", page: "group", section: "Fleet", summary: "A host group's servers, and whether a failover would work", loader: loads(loadGroup),
		params: []param{groupName}},
	{name: "settings", page: "settings", section: "Fleet", summary: "A host group's settings, and how each server stands to them", loader: loads(loadSettings),
		params: []param{{"group", "the host group", true}}},
	{name: "server", page: "server", section: "Fleet", summary: "One database server, with its maintenance mode, findings and history", loader: loads(loadServer),
		params: []param{serverAddress}},
	{name: "server-charts", summary: "A server's lag, connections, host load and disks: the highest value of each step", loader: loads(loadServerCharts),
		params: []param{serverAddress, chartSpan}},
	{name: "charts", summary: "A host group's lag, queries, held writes, connections, load and disks: the highest value of each step", loader: loads(loadCharts),
		params: []param{groupName, chartSpan}},
	{name: "log", page: "log", section: "Fleet", loader: loads(loadErrorLog), still: true, params: []param{serverAddress}},
	{name: "move", page: "move", section: "Switches", summary: "The checks of a switch; it starts nothing", loader: loads(loadMove), still: true,
		params: []param{
			{"group", "the host group", true}, {"to", "address of the new primary; a failover can do without", false},
			{"kind", "planned (the default) or failover", false}, {"accept", "1: accept differences for clients", false},
		}},
	{name: "switches", page: "switches", section: "Switches", summary: "The newest switches", loader: loads(loadSwitches),
		params: []param{groupFilter}},
	{name: "switch", page: "switch", section: "Switches", summary: "A switch's record and timeline", loader: loads(loadSwitch),
		params: []param{{"id", "the switch", true}}},
	{name: "queries", page: "queries", section: "Queries", summary: "The heaviest statements, and the clients' sessions", loader: loads(loadQueries),
		params: []param{
			groupFilter, {"sort", "time (the default), calls, mean, max, errors or rows", false},
			{"span", "total (the default) since the proxies' start, or recent", false}, {"user", "only this user's sessions", false},
		}},
	{name: "backups", page: "backups", section: "Backups", summary: "Restorable ranges, restore tests, clones and backups", loader: loads(loadBackups),
		params: []param{groupFilter}},
	{name: "config", page: "config", section: "Configuration", summary: "The versions, and one with its difference from another", loader: loads(loadConfig),
		params: []param{{"version", "default: the live one", false}, {"against", "default: the version before it", false}, clusterName}},
	{name: "edit", page: "edit", section: "Configuration", loader: loads(loadEditor), still: true},
	{name: "tunnels", page: "tunnels", section: "Tunnels", summary: "Nodes, tunnel clients, port forwards and services", loader: loads(loadTunnels),
		params: []param{textFilter}},
	{name: "monitoring", page: "monitoring", section: "Monitoring", summary: "Monitored hosts and Zabbix proxies", loader: loads(loadMonitoring),
		params: []param{textFilter}},
	{name: "host", page: "host", section: "Monitoring", summary: "A monitored host's items, and the values of one", loader: loads(loadHost),
		params: []param{{"name", "the host", true}, {"key", "the item; default: the first", false}, {"span", "1h (the default), 6h, 24h or 7d", false}}},
	{name: "trust", page: "trust", section: "Trust", summary: "The mTLS mode, identities, join tokens and callers without a certificate", loader: loads(loadTrust),
		params: []param{textFilter}},
	{name: "events", page: "events", section: "Events", summary: "Changes, findings and crashes, newest first", loader: loads(loadEvents),
		params: []param{
			{"subject", "only subjects that contain this text", false}, {"by", "only this name or role", false},
			{"kind", "change, finding, crash, routine, refusal or sections; default: all", false}, {"last", "how many events, 1 to 1000; default: 100", false},
		}},
	{name: "messages", page: "messages", section: "Events", summary: "The messages to receivers, newest first", loader: loads(loadMessages)},
	{name: "act", page: "act", loader: loads(loadAction), still: true},
}

// request is one HTTP request, with what the console knew when it arrived.
type request struct {
	*Console
	*snapshot
	ctx     context.Context
	http    *http.Request
	query   url.Values
	session *session // nil: nobody has logged in
}

func (c *Console) mux() http.Handler {
	mux := http.NewServeMux()
	open := func(pattern string, serve func(http.ResponseWriter, *request)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			serve(w, &request{Console: c, snapshot: c.observer.snapshot(), ctx: r.Context(), http: r, query: r.URL.Query(), session: c.sessions.of(r)})
		})
	}
	closed := func(pattern string, serve func(http.ResponseWriter, *request)) {
		open(pattern, func(w http.ResponseWriter, r *request) {
			switch {
			case r.admitted():
				serve(w, r)
			case strings.HasPrefix(r.http.URL.Path, apiPrefix):
				w.Header().Set("WWW-Authenticate", "Bearer")
				r.writeJSON(w, http.StatusUnauthorized, failure(api.Errorf(api.Unauthenticated, "send a token, as in `Authorization: Bearer TOKEN`")))
			default:
				r.askLogin(w)
			}
		})
	}
	for _, route := range routes {
		if route.page != "" {
			closed("GET /"+strings.Replace(route.page, home, "{$}", 1), route.servePage)
		}
		if route.summary != "" {
			closed("GET "+apiPrefix+route.name, route.serveJSON)
		}
	}
	closed("GET /pulse", func(w http.ResponseWriter, r *request) { r.render(w, http.StatusOK, "error", page{Still: true}) })
	closed("GET "+apiPrefix, func(w http.ResponseWriter, r *request) {
		r.writeJSON(w, http.StatusNotFound, failure(api.Errorf(api.KeyMissing, "there is no such path: openapi.json lists them")))
	})
	closed("POST /act", act)
	open("GET /login", showLogin)
	open("POST /login", logIn)
	open("POST /logout", logOut)
	mux.Handle("GET /static/", staticFiles())
	mux.HandleFunc("GET /api/v1/openapi.json", func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, files, "static/openapi.json") })
	return mux
}

func (rt route) value(r *request) (any, error) {
	for _, p := range rt.params {
		if p.required && r.query.Get(p.name) == "" {
			return nil, api.Errorf(api.BadRequest, "the parameter %q is missing: %s", p.name, p.means)
		}
	}
	return rt.load(r)
}

func (rt route) servePage(w http.ResponseWriter, r *request) {
	p := page{Title: rt.section, Section: rt.section, Still: rt.still}
	if len(rt.params) > 0 && rt.params[0].required {
		p.Title = r.observer.names().of(r.query.Get(rt.params[0].name))
	}
	var err error
	if p.Data, err = rt.value(r); err != nil {
		r.renderError(w, p, err)
		return
	}
	r.render(w, http.StatusOK, rt.name, p)
}

// Answer is the JSON of every path of the API.
type Answer struct {
	State State `json:"state"`
	Data  any   `json:"data"`
}

// Failure is the JSON of every error of the API.
type Failure struct {
	Error struct {
		Code    api.Code `json:"code" doc:"one of zero's error codes"`
		Message string   `json:"message"`
	} `json:"error"`
}

func failure(err error) (f Failure) {
	f.Error.Code, _ = api.CodeOf(err)
	f.Error.Message = explain(err)
	return f
}

func (rt route) serveJSON(w http.ResponseWriter, r *request) {
	data, err := rt.value(r)
	if err != nil {
		r.writeJSON(w, statusOf(err), failure(err))
		return
	}
	r.writeJSON(w, http.StatusOK, Answer{r.currentState(), data})
}

// currentState is the request's state, unless a slow read has outlasted it.
func (r *request) currentState() State {
	if now := r.observer.snapshot(); !now.Live {
		return now.State
	}
	return r.State
}

func (r *request) writeJSON(w http.ResponseWriter, status int, value any) {
	body, err := json.Marshal(value)
	if err != nil {
		r.broken(w, err)
		return
	}
	r.send(w, status, "application/json", append(body, '\n'))
}

// statusOf is the HTTP status for an error.
func statusOf(err error) int {
	if errors.Is(err, context.DeadlineExceeded) {
		return http.StatusServiceUnavailable
	}
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		return http.StatusBadGateway
	}
	switch e.Code {
	case api.KeyMissing, api.NoSuchGroup:
		return http.StatusNotFound
	case api.BadRequest, api.BadYAML, api.ConfigCheck, api.TooLarge:
		return http.StatusBadRequest
	case api.Forbidden, api.Unauthenticated, api.PlainRefused, api.Revoked, api.IdentityExpired:
		return http.StatusForbidden
	case api.NoLeader, api.NotLeader, api.NotReady, api.Deadline, api.Busy:
		return http.StatusServiceUnavailable
	case api.Common, api.OutcomeUnknown, api.UnknownRequest, api.DataRead:
		return http.StatusBadGateway
	}
	return http.StatusConflict
}

// explain words an error for a page.
func explain(err error) string {
	if err == nil {
		return ""
	}
	text := err.Error()
	if e, ok := errors.AsType[*api.Error](err); ok && err == error(e) && e.Msg != "" {
		text = e.Msg
	}
	return strings.ReplaceAll(text, context.DeadlineExceeded.Error(), "no answer came in time")
}

// link is the relative address of a page. pairs are names and values, and an empty value is left out.
func link(page string, pairs ...string) string {
	query := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return address(page, query)
}

func address(page string, query url.Values) string {
	if len(query) == 0 {
		return page
	}
	return page + "?" + query.Encode()
}

// self is the request's own relative address.
func (r *request) self() string {
	if r.http.URL.Path == "/" {
		return address(home, r.query)
	}
	return address(r.http.URL.Path[1:], r.query)
}

// redirect leaves the address relative, which http.Redirect would not.
func redirect(w http.ResponseWriter, to string) {
	w.Header().Set("Location", to)
	w.WriteHeader(http.StatusSeeOther)
}

// List is a part of an answer that has a read of its own.
type List[T any] struct {
	Items []T    `json:"items"`
	More  bool   `json:"more,omitempty" doc:"the list is cut"`
	Error string `json:"error,omitempty" doc:"why the items are unknown"`
}

// listOf keeps the first items, up to limit. The items may be shared.
func listOf[T any](items []T, limit int, more bool, err error) List[T] {
	if err != nil || len(items) == 0 {
		return List[T]{Items: []T{}, More: more && err == nil, Error: explain(err)}
	}
	return List[T]{Items: items[:min(len(items), limit)], More: more || len(items) > limit}
}

// keep returns a new slice with the items that pass.
func keep[T any](items []T, passes func(T) bool) []T {
	out := []T{}
	for _, item := range items {
		if passes(item) {
			out = append(out, item)
		}
	}
	return out
}

// matches reports whether one of the texts contains the parameter q.
func (r *request) matches(texts ...string) bool {
	q := strings.ToLower(strings.TrimSpace(r.query.Get("q")))
	return q == "" || strings.Contains(strings.ToLower(strings.Join(texts, "\n")), q)
}
