package receiver

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestTryQuotesTheAnswer(t *testing.T) {
	simnet.RealTime(t, "an HTTP server")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch path.Base(req.URL.Path) {
		case "unknown":
			fmt.Fprint(w, "OK (not found)")
		case "echo":
			http.Error(w, "no hook\x1b\n"+req.Host+url.QueryEscape(req.RequestURI), http.StatusNotFound)
		case "invoke":
			var got struct {
				Type, Text  string
				Attachments []struct{ Content struct{ Type string } }
			}
			err := json.NewDecoder(req.Body).Decode(&got)
			w.WriteHeader(http.StatusAccepted)
			fmt.Fprint(w, got.Type, got.Attachments, got.Text != "", err)
		}
	}))
	defer server.Close()
	try := func(kind, end string) (string, error) {
		return Try(t.Context(), api.Receiver{Kind: kind, Address: server.URL + "/s3cret/" + end}, odd)
	}
	const workflow, posted = "workflows/1/triggers/manual/paths/invoke?sig=s3cret", "202 message[{{AdaptiveCard}}] true <nil>"
	for _, c := range [][3]string{{"ping", "known", "200 OK"}, {"slack", workflow, posted}, {"webhook", workflow, posted}} {
		if answer, err := try(c[0], c[1]); answer != c[2] {
			t.Errorf("%s: %q, %v; want %q", c[0], answer, err, c[2])
		}
	}
	_, err := try("ping", "unknown")
	wantFailure(t, err, "200 OK (not found)")
	_, err = try("slack", "echo?key=a%2Fs3cret")
	wantFailure(t, err, "404 no hook  ***")
}

func TestLongestChatFitsDiscord(t *testing.T) {
	for _, letter := range []string{"a", "&", "`", "語"} {
		long := strings.Repeat(letter, 3000)
		lines := slices.Repeat([]string{long}, 20)
		chat := Message{Title: long, Keeper: long, Incident: "i1", Happened: lines, Application: lines, Do: lines}.Plain().chat()
		if len(chat) > 2000 || !strings.Contains(chat, "What to do") || !strings.HasSuffix(chat, "i1\n```") {
			t.Errorf("%d bytes: %s", len(chat), chat)
		}
	}
}
