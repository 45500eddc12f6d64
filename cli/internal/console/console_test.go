package console

import (
	"encoding/json"
	"flag"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/net/html"
)

var update = flag.Bool("update", false, "write static/openapi.json")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const operatorToken, viewerToken = "token-of-the-operator-anna", "token-of-the-viewer-on-the-wall"

// bench is a console whose loops a test turns by hand.
type bench struct {
	*testing.T
	*fake
	console *Console
	cookies []*http.Cookie
	counted time.Time
}

func (f *fake) config() Config {
	return Config{Source: f, Storage: f.storage, Timeout: time.Minute, Now: f.clock}
}

func withLogins(f *fake, cfg *Config) {
	cfg.Logins = []Login{{"anna", operatorToken, f.writer("anna")}, {Name: "wall", Token: viewerToken}}
}

func newBench(t *testing.T, f *fake, options ...func(*fake, *Config)) *bench {
	cfg := f.config()
	for _, option := range options {
		option(f, &cfg)
	}
	b := &bench{T: t, fake: f, console: New(cfg)}
	b.tick()
	b.tick()
	return b
}

// asOperator is a bench at which an operator has logged in.
func asOperator(t *testing.T, f *fake) *bench {
	b := newBench(t, f, withLogins)
	b.logIn(operatorToken)
	return b
}

// tick lets a second pass, and turns each loop once.
func (b *bench) tick() {
	b.pass(time.Second)
	b.console.observer.look(b.Context())
	b.console.observer.callRoll(b.Context())
	b.counted = b.console.counter.read(b.Context(), b.counted)
	b.console.archives.round(b.Context())
}

func (b *bench) pass(d time.Duration) { b.with(func() { b.now = b.now.Add(d) }) }

// reply is an answer of the console.
type reply struct {
	*httptest.ResponseRecorder
	t *testing.T
}

// do sends a request as a browser at the console would. headers are names and values.
func (b *bench) do(method, target string, form url.Values, headers ...string) reply {
	var body io.Reader
	if form != nil {
		body = strings.NewReader(form.Encode())
	}
	r := httptest.NewRequestWithContext(b.Context(), method, "http://127.0.0.1:7400/"+strings.TrimPrefix(target, home), body)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		}
	}
	for _, c := range b.cookies {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	b.console.handler.ServeHTTP(w, r)
	return reply{w, b.T}
}

func (b *bench) get(target string, headers ...string) reply {
	return b.do(http.MethodGet, target, nil, headers...)
}

func (b *bench) post(target string, form url.Values, headers ...string) reply {
	return b.do(http.MethodPost, target, form, headers...)
}

func (b *bench) logIn(token string) {
	b.Helper()
	b.cookies = b.post("login", url.Values{"token": {token}}).is(http.StatusSeeOther).Result().Cookies()
}

func (r reply) is(status int) reply {
	r.t.Helper()
	if r.Code != status {
		r.t.Fatalf("status %d, want %d: %s", r.Code, status, r.text())
	}
	return r
}

// nodes lists the page's nodes in order.
func (r reply) nodes() (all []*html.Node) {
	root, err := html.Parse(strings.NewReader(r.Body.String()))
	if err != nil {
		r.t.Fatal(err)
	}
	for n := range root.Descendants() {
		all = append(all, n)
	}
	return all
}

func attr(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

// text is what a person reads on the page.
func (r reply) text() string {
	var words []string
	for _, n := range r.nodes() {
		if n.Type == html.TextNode {
			words = append(words, strings.Fields(n.Data)...)
		}
	}
	return strings.Join(words, " ")
}

// says checks the page's text. A phrase that begins with "!" must be absent.
func (r reply) says(phrases ...string) reply {
	r.t.Helper()
	text := r.text()
	for _, phrase := range phrases {
		if phrase, absent := strings.CutPrefix(phrase, "!"); strings.Contains(text, phrase) == absent {
			r.t.Errorf("the page has %q: %t, want %t:\n%s", phrase, absent, !absent, text)
		}
	}
	return r
}

// form returns the page's hidden fields, with a reason.
func (r reply) form(reason string) url.Values {
	r.t.Helper()
	fields := url.Values{"reason": {reason}}
	for _, n := range r.is(http.StatusOK).nodes() {
		if attr(n, "type") == "hidden" {
			fields.Set(attr(n, "name"), attr(n, "value"))
		}
	}
	return fields
}

// data decodes an answer of the API.
func data[T any](r reply) (State, T) {
	r.t.Helper()
	var answer struct {
		State State
		Data  T
	}
	if err := json.Unmarshal(r.is(http.StatusOK).Body.Bytes(), &answer); err != nil {
		r.t.Fatal(err)
	}
	return answer.State, answer.Data
}

// examples has queries for each route that needs any, or that shows more with them.
var examples = map[string][][]string{
	"group":         {{"name", "orders"}, {"name", "billing"}},
	"server":        {{"address", "10.1.0.1:3306"}, {"address", "db2"}, {"address", "db3"}},
	"settings":      {{"group", "orders"}},
	"log":           {{"address", "db2"}},
	"server-charts": {{"address", "db2"}},
	"charts":        {{"name", "orders"}},
	"move":          {{"group", "orders"}, {"group", "orders", "to", "10.1.0.2:3306"}, {"group", "orders", "kind", "failover"}},
	"switch":        {{"id", "orders-2"}, {"id", "orders-1"}, {"id", "users-1"}},
	"queries":       {{}, {"span", "recent", "group", "orders", "user", "reports"}},
	"backups":       {{}, {"group", "billing"}},
	"config":        {{}, {"version", "2.0.0", "against", "3.0.0"}},
	"host":          {{"name", "db1"}, {"name", "db1", "key", "system.uname"}},
	"act":           {{"do", "ack", "id", "orders-1"}, {"do", "kill", "cluster", "prod", "proxy", "p1", "id", "1893452811"}, {"do", "maintenance", "group", "orders", "to", "on"}},
}

// addresses lists a route's examples below path. The names in them get mark.
func (rt route) addresses(path, mark string) (list []string) {
	for _, pairs := range examples[rt.name] {
		pairs = append([]string{}, pairs...)
		for i := 1; i < len(pairs); i += 2 {
			if v := pairs[i]; v != "on" && v != "1893452811" && !strings.Contains("do kind span", pairs[i-1]) {
				pairs[i] += mark
			}
		}
		list = append(list, link(path, pairs...))
	}
	if list == nil {
		return []string{path}
	}
	return list
}

// pages lists the examples of all pages.
func pages(mark string) (list []string) {
	for _, rt := range routes {
		if rt.page != "" {
			list = append(list, rt.addresses(rt.page, mark)...)
		}
	}
	return list
}
