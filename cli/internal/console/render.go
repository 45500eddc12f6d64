package console

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"time"
)

//go:embed templates static
var files embed.FS

// ownHeader marks the console's answers, so that a page never takes a reverse proxy's error for news.
const ownHeader = "Zero-Console"

// templates has a set for each page: its own file, with layout.html and parts.html. A set is parsed at its first use.
type templates map[string]func() *template.Template

func newTemplates(known func() names) templates {
	naming := template.FuncMap{
		"name":  func(address string) string { return known().of(address) },
		"named": func(text string) string { return known().in(text) },
	}
	paths, _ := fs.Glob(files, "templates/page_*.html") // the pattern is well formed
	sets := templates{}
	for _, file := range paths {
		sets[strings.TrimSuffix(strings.TrimPrefix(file, "templates/page_"), ".html")] = sync.OnceValue(func() *template.Template {
			return template.Must(template.New("").Funcs(templateFuncs).Funcs(naming).ParseFS(files, "templates/layout.html", "templates/parts.html", file))
		})
	}
	return sets
}

// page is what a template gets.
type page struct {
	Title, Section string
	Still          bool // only the state refreshes itself
	Data           any

	Tabs     []tab
	State    State
	Now      time.Time
	Self     string
	Query    url.Values
	Person   string // empty: nobody has logged in
	Operator bool
	Notice   string
	Alarm    string // begins the title; the login page has none
}

// With is the page's address with another value of one parameter.
func (p page) With(name, value string) string {
	query := url.Values{}
	for other := range p.Query {
		query.Set(other, p.Query.Get(other))
	}
	query.Set(name, value)
	if value == "" {
		query.Del(name)
	}
	own, _, _ := strings.Cut(p.Self, "?")
	return address(own, query)
}

// Ago is the age of a time, in words.
func (p page) Ago(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return span(max(p.Now.Sub(t), 0)) + " ago"
}

// refreshes reports whether a page asks for its own news.
func (r *request) refreshes() bool { return r.http.Header.Get("HX-Request") != "" }

func (r *request) render(w http.ResponseWriter, status int, name string, p page) {
	p.Title, p.Now, p.Self, p.Query, p.Operator = cmp.Or(p.Title, "Confirm"), r.cfg.Now(), r.self(), r.query, r.operator()
	if r.session != nil {
		p.Person = r.session.Name
	}
	part := "layout"
	switch {
	case name == "login":
		part = "bare"
	case r.refreshes() && p.Still:
		part = "state"
	case r.refreshes():
		part, status = "live", http.StatusOK // the page shows an error, and goes on asking
	default:
		p.Notice = r.sessions.swapNotice(r.session, "")
	}
	p.State = r.currentState()
	if part == "layout" {
		p.Alarm = p.State.Alarm()
		p.Tabs = r.navigation.shown(p.Section)
	}
	var body bytes.Buffer
	if err := r.templates[name]().ExecuteTemplate(&body, part, p); err != nil {
		r.broken(w, err)
		return
	}
	w.Header().Set(ownHeader, "1")
	r.send(w, status, "text/html; charset=utf-8", body.Bytes())
}

type errorPage struct{ Heading, Message, Back string }

func (r *request) renderError(w http.ResponseWriter, p page, err error) {
	status := statusOf(err)
	heading := map[int]string{http.StatusNotFound: "Not found", http.StatusBadRequest: "That cannot be done", http.StatusConflict: "Refused", http.StatusForbidden: "Refused"}
	p.Data = errorPage{Heading: cmp.Or(heading[status], "No answer"), Message: explain(err), Back: home}
	r.render(w, status, "error", p)
}

// broken reports a fault of the console itself.
func (r *request) broken(w http.ResponseWriter, err error) {
	r.cfg.Logger.Error("cannot write a page", "path", r.http.URL.Path, "error", err)
	http.Error(w, "The console cannot write this page. Its log says why.", http.StatusInternalServerError)
}

// compressAbove is the size of an answer from which compression pays, in bytes.
const compressAbove = 16 << 10

var compressors = sync.Pool{New: func() any {
	z, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return z
}}

// send writes an answer. An error in writing means that the browser has gone.
func (r *request) send(w http.ResponseWriter, status int, contentType string, body []byte) {
	w.Header().Set("Content-Type", contentType)
	if len(body) < compressAbove || !strings.Contains(r.http.Header.Get("Accept-Encoding"), "gzip") {
		w.WriteHeader(status)
		_, _ = w.Write(body)
		return
	}
	w.Header().Set("Content-Encoding", "gzip")
	w.WriteHeader(status)
	z := compressors.Get().(*gzip.Writer)
	defer compressors.Put(z)
	z.Reset(w)
	_, _ = z.Write(body)
	_ = z.Close()
}

// staticTypes does not depend on the machine's tables, which call a script plain text on some Windows systems.
var staticTypes = map[string]string{".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml", ".json": "application/json"}

// staticFiles serves the styles and scripts. Browsers keep them until their content changes.
func staticFiles() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		content, err := files.ReadFile(r.URL.Path[1:])
		if err != nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", cmp.Or(staticTypes[path.Ext(r.URL.Path)], "text/plain")+"; charset=utf-8")
		w.Header().Set("Cache-Control", "no-cache")
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256(content)))
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	})
}
