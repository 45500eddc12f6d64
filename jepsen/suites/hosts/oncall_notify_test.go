package hosts

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/mailbox"
	"github.com/zerokeeper/zero/transport/api"
)

// inbox is a mail server, a chat, a pager and a service for pings, on the applications' host.
type inbox struct {
	*year
	mail *mailbox.Server
	read int // mails

	mu    sync.Mutex
	posts map[string][]string // bodies by kind
}

// inboxToken is part of every address.
const inboxToken = "t0ken"

// ServeHTTP answers as each kind's service does. The plain webhook takes its test, and then hangs.
func (in *inbox) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	kind, known := strings.CutPrefix(req.URL.Path, "/"+inboxToken+"/")
	if err != nil || !known {
		http.Error(w, req.URL.Path, http.StatusNotFound)
		return
	}
	in.mu.Lock()
	in.posts[kind] = append(in.posts[kind], string(body))
	hangs := kind == "webhook" && len(in.posts[kind]) > 1
	in.mu.Unlock()
	if hangs {
		<-req.Context().Done()
	}
}

func (in *inbox) posted(kind, text string) int {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(in.posts[kind]), func(body string) bool { return !strings.Contains(body, text) }))
}

// next waits for one more mail, which must have these texts.
func (in *inbox) next(texts ...string) {
	in.Helper()
	in.has(in.take(texts[0]), texts...)
}

func (in *inbox) take(awaited string) mailbox.Mail {
	in.Helper()
	in.eventually(greenWithin, "a mail with "+awaited, func(context.Context) error {
		if len(in.mail.Mails()) == in.read {
			return fmt.Errorf("%d mails", in.read)
		}
		return nil
	})
	m := in.mail.Mails()[in.read]
	in.read++
	in.Log(m.Headers["Subject"] + "\n" + m.Body)
	return m
}

func (in *inbox) has(m mailbox.Mail, texts ...string) {
	in.Helper()
	whole := m.Headers["Subject"] + "\n" + m.Body
	for _, text := range texts {
		if !strings.Contains(whole, text) {
			in.Errorf("that mail lacks %q", text)
		}
	}
}

// until reads mails up to one whose subject has a text, which must also have the further texts. None before it may be an end.
func (in *inbox) until(subject string, texts ...string) {
	in.Helper()
	for {
		m := in.take(subject)
		if strings.Contains(m.Headers["Subject"], subject) {
			in.has(m, texts...)
			return
		}
		if strings.Contains(m.Headers["Subject"], "Over: orders: well") {
			in.Fatalf("the incident has ended without %q", subject)
		}
	}
}

// count checks how many incidents an event has sent, and returns their subjects. How many states an incident passes through
// depends on the machine's speed, but no subject may repeat the one before.
func (in *inbox) count(what string, want int, event func()) (subjects []string) {
	in.Helper()
	before := in.read
	event()
	mails, incidents := in.mail.Mails(), map[string]bool{}
	in.read = len(mails)
	for _, m := range mails[before:] {
		words := strings.Fields(m.Body)
		incidents[words[len(words)-1]] = true
		subjects = append(subjects, m.Headers["Subject"])
	}
	in.Logf("%s: %d messages: %q", what, len(subjects), subjects)
	if len(incidents) != want || len(slices.Compact(slices.Clone(subjects))) < len(subjects) {
		in.Errorf("%s: want %d incidents without a repetition, got %+v", what, want, mails[before:])
	}
	return subjects
}

// alerts counts the pager's incidents, and those that are open.
func (in *inbox) alerts() (all, open int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	last := map[any]any{}
	for _, body := range in.posts["pagerduty"] {
		var event map[string]any
		in.must(json.Unmarshal([]byte(body), &event))
		last[event["dedup_key"]] = event["event_action"]
	}
	for _, action := range last {
		if action != "resolve" {
			open++
		}
	}
	return len(last), open
}

// first waits for the first mail of an incident. With -long it asserts the time.
func (in *inbox) first(began time.Time, within time.Duration, texts ...string) {
	in.Helper()
	in.next(texts...)
	took := time.Since(began)
	in.Logf("the first message came after %.1f s", took.Seconds())
	if *long && took > within {
		testkit.MissedSpeed(in, "want it within %v", within)
	}
}

// withReceivers plays a scene between adding the receivers and removing them.
func (y *year) withReceivers(play func(*inbox)) {
	const here = "10.0.0.254"
	in := &inbox{year: y, mail: mailbox.Start(y.T, here), posts: map[string][]string{}}
	listener, err := net.Listen("tcp", here+":0")
	y.must(err)
	web := &httptest.Server{Listener: listener, Config: &http.Server{Handler: in}}
	web.Start()
	defer web.Close()
	in.addReceivers(web.URL + "/" + inboxToken)
	play(in)
	y.eventually(greenWithin, "an end of the pager's alerts", func(context.Context) error {
		if _, open := in.alerts(); open > 0 {
			return fmt.Errorf("%d are open", open)
		}
		return nil
	})
	in.noAddressShows()
	y.on(y.at(), `for name in mail slack pagerduty ping; do zeroctl notify remove $name; done; ! zeroctl secret list | grep notify`)
}

func (y *year) messages() {
	y.withReceivers(func(in *inbox) {
		subjects := in.count("a crashed primary", 1, in.crash)
		y.eventually(greenWithin, "the same at the chat, a page, and a ping", func(context.Context) error {
			got := []int{in.posted("slack", `"text"`), in.posted("pagerduty", "failover from"), min(in.posted("ping", ""), 2)}
			if want := []int{len(subjects) + 1, 1, 2}; !slices.Equal(got, want) {
				return fmt.Errorf("got %v with the tests, want %v", got, want)
			}
			return nil
		})
		if *long {
			in.count("two of three hosts lost", 1, in.loseTwoHosts)
			in.count("the primary lost with the keepers' leader", 1, in.loseLeadingHost)
			in.count("a replica that is soon back from a crash", 1, in.crashReplica)
		}
	})
}

func (in *inbox) addReceivers(url string) {
	prelude := fmt.Sprintf(`url=%s
		refused() { if zeroctl notify add "${@:2}" 2>refusal; then exit 1; fi; cat refusal; grep -e "$1" refusal; ! grep %s refusal; }
		`, url, inboxToken)
	in.on("db2", prelude+fmt.Sprintf(`echo '%s' >mail-ca.pem; umask 077; echo %s >/etc/zero/smtp.password; echo $url/ping >address
		{ zeroctl status -o json || true; } | grep 'no receiver'
		refused 'status 404' slack $url-gone
		refused 'KIND is missing or unknown' $url
		refused 'one line' slack "$url"$'\nmore'
		zeroctl notify list | grep Nobody`, in.mail.CA, mailbox.Password))
	own := strings.NewReplacer("zeroctl", "2>&1 zeroctl", "dba@", inboxToken+"@", "mail.example.net:587", in.mail.StartTLS+" --ca mail-ca.pem",
		"--smtp-user zero", "--smtp-user "+mailbox.User, "https://chat.example.net/hook", url+"/slack",
		"INTEGRATION-KEY", inboxToken+" --endpoint "+url+"/pagerduty", "https://watch.example.net/ping/orders", "--file address")
	said := in.typesWith(own, "operate/notifications.md", "Email", "A chat or a pager", "A dead man's switch")
	if strings.Contains(said, "could not send") {
		in.Errorf("a keeper does not reach a receiver: %s", said)
	}
	in.on("db2", prelude+`refused --replace slack $url/other
		echo $url/webhook | zeroctl notify add webhook -
		rm address refusal mail-ca.pem /etc/zero/smtp.password`)
	in.types("operate/notifications.md", "Test a receiver")
	in.next("Test")
	in.next("Test")
}

// rearm ends the block that failovers_per_hour may put on the next failover.
func (in *inbox) rearm() {
	if failover := in.switches()[0]; failover.AckPending != nil && !failover.AckPending.LimitedUntil.IsZero() {
		in.on(in.at(), "zeroctl switch ack "+failover.ID)
	}
}

// failedOver waits for the mail about a failover, which may be the one that was read last.
func (in *inbox) failedOver(host string) {
	in.Helper()
	in.read--
	in.until("failover from "+host, "URGENT", "No acknowledged write was lost")
}

func (in *inbox) crash() {
	host, began := in.primary(), time.Now()
	in.on(host, "systemctl kill --kill-whom=main --signal=KILL "+in.serverName())
	in.first(began, 10*time.Second, "URGENT", host, "Host group orders", "What to do")
	in.failedOver(host)
	in.on(host, "systemctl start "+in.serverName()+"; zeroctl notify remove webhook")
	in.rearm()
	in.until("Over: orders: well", "took", "orders takes writes")
}

func (in *inbox) crashReplica() {
	host := in.other(in.primary())
	in.on(host, "systemctl kill --kill-whom=main --signal=KILL "+in.serverName())
	in.shows("systemctl start " + in.serverName())
	in.next(host, "orders takes writes")
	in.next("Over")
}

func (in *inbox) loseTwoHosts() {
	survivor := in.primary()
	lost := []string{in.other(survivor), in.other(in.other(survivor))}
	began := time.Now()
	in.must(in.lab.CutPower(lost...))
	in.on(survivor, "systemctl kill --signal=KILL zerokeeper")
	in.first(began, 30*time.Second, "URGENT", "no leader", lost[0], lost[1])
	in.must(in.lab.PowerOn(in.ctx, lost...))
	in.next("Over", "no leader", "orders takes writes")
	in.settled()
}

func (in *inbox) loseLeadingHost() {
	host := in.primary()
	in.desk = in.other(host)
	var list api.MemberListAnswer
	in.must(json.Unmarshal([]byte(in.on(host, "zeroctl member list -o json")), &list))
	if !slices.ContainsFunc(list.Members, func(m api.Member) bool { return m.Leader && m.Name == host }) {
		in.on(host, "zeroctl leader transfer --to "+host)
		in.green()
	}
	began := time.Now()
	in.must(in.lab.CutPower(host))
	in.first(began, 10*time.Second, "URGENT", host)
	in.failedOver(host)
	in.shows(`{ zeroctl proxy list -o json || true; } | grep '"lost"'`)
	in.must(in.lab.PowerOn(in.ctx, host))
	in.rearm()
	in.until("Over: orders: well", "orders takes writes")
	in.settled()
}

func (in *inbox) noAddressShows() {
	secrets := fmt.Sprintf("-e %s -e %s", inboxToken, mailbox.Password)
	in.on(in.at(), `{ zeroctl config show; zeroctl notify list; zeroctl events -o json; } >shown; ! grep `+secrets+` shown && rm shown`)
	for _, host := range in.hosts {
		in.on(host, `! grep -rsl -D skip `+secrets+` /var/lib/zero /etc/zero && ! journalctl -u 'zero*' | grep `+secrets)
	}
}
