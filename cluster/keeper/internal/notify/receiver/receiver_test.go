package receiver

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

const oddTable = "<!channel> @here *b* ```<http://a.invalid|x>\r\nBcc: other@example.net\n.\n"

var odd = Message{Incident: "i1", Event: Began, Urgent: true, Title: oddTable, Happened: []string{oddTable}}

func FuzzTextStaysPlain(f *testing.F) {
	f.Add(oddTable)
	f.Add(strings.Repeat("&`", 900))
	f.Add(strings.Repeat("&", 2000))
	f.Fuzz(func(t *testing.T, text string) {
		m := Message{Title: text, Happened: []string{text}, Do: []string{text}}.Plain()
		chat := m.chat()
		if len(chat) > 2000 || strings.Count(chat, "```") != 2 || strings.ContainsAny(chat, "<>\r") || mention.MatchString(chat) {
			t.Errorf("chat %q", chat)
		}
		if strings.ContainsAny(m.subject(), "\r\n*`@=") || strings.Count(m.body(), "\n") != 7 {
			t.Errorf("subject %q, body %q", m.subject(), m.body())
		}
	})
}

func pemOf(s *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

func TestHTTP(t *testing.T) {
	simnet.RealTime(t, "an HTTPS server")
	posts := make(chan map[string]any, 8)
	slow, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	handler := http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		var body map[string]any
		switch err := json.NewDecoder(req.Body).Decode(&body); {
		case req.Method == http.MethodConnect:
			w.WriteHeader(http.StatusProxyAuthRequired)
		case req.URL.Path == "/s3cret/moved":
			http.Redirect(w, req, "/s3cret", http.StatusTemporaryRedirect)
		case req.URL.Path == "/s3cret/slow":
			giveUp()
			<-req.Context().Done()
		case req.URL.Path != "/s3cret" || err != nil:
			http.Error(w, req.URL.Path, http.StatusNotFound)
		default:
			posts <- body
		}
	})
	server, proxy := httptest.NewUnstartedServer(handler), httptest.NewServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	defer proxy.Close()
	url, ca := server.URL+"/s3cret", pemOf(server)
	send := func(r api.Receiver, m Message) map[string]any {
		t.Helper()
		if err := Reach(t.Context(), r); err != nil || len(posts) > 0 {
			t.Fatalf("reach: %v, with %d posts", err, len(posts))
		}
		if err := Send(t.Context(), r, m); err != nil {
			t.Fatal(err)
		}
		return <-posts
	}
	if got := send(api.Receiver{Kind: "slack", Address: url, CA: ca}, odd); len(got) != 1 || got["text"] != odd.Plain().chat() {
		t.Errorf("slack got %v", got)
	}
	if got := send(api.Receiver{Kind: "webhook", Address: url, CA: ca}, odd); got["text"] == nil || got["event"] != Began {
		t.Errorf("the webhook got %v", got)
	}
	pager := api.Receiver{Kind: "pagerduty", Address: "key", Server: url, CA: ca}
	for event, action := range map[string]string{Began: "trigger", Over: "resolve"} {
		got := send(pager, Message{Incident: "i1", Event: event})
		if got["event_action"] != action || got["dedup_key"] != "zero-i1" || got["routing_key"] != "key" {
			t.Errorf("the pager got %v", got)
		}
	}
	for want, r := range map[string]api.Receiver{
		"status 404": {Address: url + "/gone", CA: ca}, "redirects": {Address: url + "/moved", CA: ca}, "unknown CA": {Address: url},
		"one line": {Address: url + "\nx"}, "proxy answered with status 407": {Address: url, Proxy: proxy.URL},
	} {
		r.Kind = "slack"
		wantFailure(t, Send(t.Context(), r, odd), want)
	}
	wantFailure(t, Send(slow, api.Receiver{Kind: "ping", Address: url + "/slow", CA: ca}, odd), "in time")
}

func wantFailure(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") || strings.Contains(err.Error(), "127.0.0.1") {
		t.Errorf("error %v, want %q and no address", err, want)
	}
}
