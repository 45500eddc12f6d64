package console

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

const (
	sessionLife = 12 * time.Hour
	// maxSessions bounds one person's sessions. A further login ends the oldest.
	maxSessions = 32
)

// Login is a person who may log in.
type Login struct {
	Name  string
	Token string
	Write Writer // nil for a viewer
}

// session is a browser that has logged in.
type session struct {
	*Login
	began  time.Time
	notice string // for the next page; guarded by sessions.mu
}

// sessions live in memory, so a restart of the console ends them.
type sessions struct {
	logins []Login
	left   func(name string) bool
	now    func() time.Time
	// cookie has a name of its own, because the consoles on one host share the browser's cookies.
	cookie string

	mu   sync.Mutex
	open map[[sha256.Size]byte]*session // by the digest of the cookie's value
}

func newSessions(logins []Login, left func(string) bool, now func() time.Time) *sessions {
	if left == nil {
		left = func(string) bool { return false }
	}
	return &sessions{logins: logins, left: left, now: now, cookie: "zero_" + rand.Text()[:8], open: map[[sha256.Size]byte]*session{}}
}

// holder finds a token's owner in constant time. A person who has left owns none.
func (s *sessions) holder(token string) (found *Login) {
	given := sha256.Sum256([]byte(token))
	for i, l := range s.logins {
		if want := sha256.Sum256([]byte(l.Token)); subtle.ConstantTimeCompare(given[:], want[:]) == 1 && !s.left(l.Name) {
			found = &s.logins[i]
		}
	}
	return found
}

// begin returns the cookie's value for a new session.
func (s *sessions) begin(l *Login) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var oldest [sha256.Size]byte
	own := 0
	for key, other := range s.open {
		if other.Login == l {
			if own++; own == 1 || other.began.Before(s.open[oldest].began) {
				oldest = key
			}
		}
	}
	if own >= maxSessions {
		delete(s.open, oldest)
	}
	value := rand.Text()
	s.open[sha256.Sum256([]byte(value))] = &session{Login: l, began: s.now()}
	return value
}

// of returns a request's session, or nil.
func (s *sessions) of(r *http.Request) *session {
	cookie, err := r.Cookie(s.cookie)
	if err != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if found := s.open[sha256.Sum256([]byte(cookie.Value))]; found != nil && since(s.now(), found.began) < sessionLife && !s.left(found.Name) {
		return found
	}
	return nil
}

func (s *sessions) end(r *http.Request) {
	if cookie, err := r.Cookie(s.cookie); err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.open, sha256.Sum256([]byte(cookie.Value)))
	}
}

// swapNotice leaves a notice for the session's next page, and returns the one that was there.
func (s *sessions) swapNotice(of *session, notice string) (was string) {
	if of == nil {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	was, of.notice = of.notice, notice
	return was
}

// admitted reports whether a request may read. The API also takes a token itself.
func (r *request) admitted() bool {
	if len(r.cfg.Logins) == 0 || r.session != nil {
		return true
	}
	token, ok := strings.CutPrefix(r.http.Header.Get("Authorization"), "Bearer ")
	return ok && strings.HasPrefix(r.http.URL.Path, apiPrefix) && r.sessions.holder(token) != nil
}

// operator reports whether the request's person may change the fleet.
func (r *request) operator() bool { return r.session != nil && r.session.Write != nil }

// askLogin sends a browser to the login page.
func (r *request) askLogin(w http.ResponseWriter) {
	if r.refreshes() {
		w.Header().Set(ownHeader, "1")
		w.Header().Set("HX-Refresh", "true")
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if r.http.Method != http.MethodGet || r.self() == home {
		redirect(w, "login")
		return
	}
	redirect(w, link("login", "next", r.self()))
}

type loginPage struct{ Next, Error string }

func showLogin(w http.ResponseWriter, r *request) {
	if r.admitted() {
		redirect(w, pageOrHome(r.query.Get("next")))
		return
	}
	r.render(w, http.StatusOK, "login", page{Title: "Log in", Data: loginPage{Next: r.query.Get("next")}})
}

func logIn(w http.ResponseWriter, r *request) {
	next := r.http.PostFormValue("next")
	token := strings.TrimRight(r.http.PostFormValue("token"), "\r\n")
	l := r.sessions.holder(token) // a space can be part of a token
	if l == nil {
		l = r.sessions.holder(strings.TrimSpace(token))
	}
	if l == nil {
		r.cfg.Logger.Warn("refused a login", "from", r.http.RemoteAddr)
		r.render(w, http.StatusForbidden, "login", page{Title: "Log in", Data: loginPage{next, "Nobody has this token."}})
		return
	}
	r.cfg.Logger.Info("login", "name", l.Name, "from", r.http.RemoteAddr)
	r.setCookie(w, r.sessions.begin(l), int(sessionLife.Seconds()))
	redirect(w, pageOrHome(next))
}

func logOut(w http.ResponseWriter, r *request) {
	r.sessions.end(r.http)
	r.setCookie(w, "", -1)
	redirect(w, "login")
}

// setCookie names no path, so the browser takes the console's directory, whatever the prefix.
func (r *request) setCookie(w http.ResponseWriter, value string, seconds int) {
	secure := r.http.TLS != nil || r.cfg.URL != nil && r.cfg.URL.Scheme == "https"
	http.SetCookie(w, &http.Cookie{Name: r.sessions.cookie, Value: value, MaxAge: seconds, HttpOnly: true, Secure: secure, SameSite: http.SameSiteLaxMode})
}

// pageOrHome keeps the redirect after a login within the console.
func pageOrHome(next string) string {
	path, rawQuery, _ := strings.Cut(next, "?")
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return home
	}
	for _, r := range routes {
		if r.page == path && path != "" {
			return address(path, query)
		}
	}
	return home
}
