package hosts

import (
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"time"
)

// lastNight crashes a replica, and reads afterwards what has happened: in the terminal, the bundle and the console's service.
func (y *year) lastNight() {
	primary, server := y.primary(), y.serverName()
	host := y.other(primary)
	events := "zeroctl events --since " + time.Now().UTC().Format(time.RFC3339) + " --kind finding,crash"
	recorded := func(pattern string) {
		y.Helper()
		y.shows(fmt.Sprintf(`seen=$(%s); echo "$seen"; grep -qE '%s' <<<"$seen"`, events, pattern))
	}
	const lastWords = "got signal 11"
	y.on(host, "systemctl kill --kill-who=main --signal=SEGV "+server)
	said := y.typesWith(strings.NewReplacer("db2", primary), "operate/console.md", "Web console")
	recorded(`ServerCrashed +crashed .*"(SIGSEGV|exit code)`)
	recorded(`^    \| .*` + lastWords)
	y.on(primary, fmt.Sprintf(`cd $(mktemp -d); set -x
		zeroctl agent log %[1]s --crash 1 | grep '%[2]s'
		[ -z "$(grep -rl '%[2]s' /var/lib/zero/keeper)" ]
		zeroctl trust issue viewer wall --out wall.pem
		%[3]s --identity wall.pem >seen; grep ServerCrashed seen; [ -z "$(grep '^    ' seen)" ]
		zeroctl agent log %[1]s --identity wall.pem && exit 1
		zeroctl trust revoke viewer wall
		zeroctl debug bundle b.tgz; tar xf b.tgz; grep -r --include='crash-*' '%[2]s' .; grep -r --include=variables.json '"max_connections"' .
		zeroctl setup --console --yes | grep 'Nothing to do'
		systemctl reload zeroconsole; systemctl start zeroctl-renew.service`, host, lastWords, events))

	visit := y.browser(primary, said)
	visit("api/v1/fleet", nil, "send a token")
	visit("login", url.Values{"token": {"not the token"}}, "Nobody has this token")
	visit("login", url.Values{"token": {y.on(primary, "cat /var/lib/zero/console/token")}}, "console@"+primary)
	visit("events?kind=crash", nil, "ServerCrashed")
	visit("log?address="+host, nil, lastWords)
	y.shows("zeroctl agent load " + host + " --since 10m | grep 'disk data'")
	y.finds(y.typesWith(strings.NewReplacer("db2", primary), "troubleshooting.md", "What happened last night"), "ServerCrashed")
	visit("api/v1/charts?name=orders&span=14d", nil, host+" data")
	y.green()
	if !y.mysql { // MySQL's unit restarts the server sooner than a finding is recorded
		recorded(`FindingCleared +cleared +finding=server-down .*"lasted [0-9]+s`)
	}
	if *long {
		y.must(y.clients.start(y.operator, primary+":6033"))
		y.writing()
		y.on(primary, server+" -e 'FLUSH TABLES WITH READ LOCK; DO SLEEP(18)'")
		recorded(`FindingCleared .*finding=commits-stalled`)
		y.clients.stop()
		y.everywhere("systemctl stop zerokeeper")
		y.on(primary, "sleep 15")
		y.everywhere("systemctl start --no-block zerokeeper")
		recorded(`FindingCleared .*finding=no-leader`)
		y.green()
	}
	y.Log(said, "\n", y.on(primary, events+"; zeroctl agent load "+host+" --since 3m || [ $? = 5 ]"))
	y.on(host, "zeroctl setup --console=7001 --yes && exit 1; [ ! -e /var/lib/zero/console ]")
	if *long {
		y.on(primary, `pid() { systemctl show --value -p MainPID zeroconsole; }
			old=$(pid); /var/lib/dpkg/info/zero.postinst configure 0.4.0; [ $(pid) != $old ]; [ $(pid) != 0 ]`)
	}
	y.on(primary, `zeroctl setup --console=0 --yes; [ ! -e /var/lib/zero/console ]; [ "$(systemctl is-active zeroconsole)" = inactive ]`)
}

// browser returns a function that requires a text on a page of a host's console. It trusts only a fingerprint that setup has said.
func (y *year) browser(host, said string) func(path string, form url.Values, want string) {
	jar, err := cookiejar.New(nil)
	y.must(err)
	pinned := &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
		if !strings.Contains(said, fmt.Sprintf("%x", sha256.Sum256(s.PeerCertificates[0].Raw))) {
			return errors.New("setup has printed another fingerprint")
		}
		return nil
	}}
	client := &http.Client{Jar: jar, Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: pinned, DisableKeepAlives: true}}
	return func(path string, form url.Values, want string) {
		y.Helper()
		send := client.Get
		if form != nil {
			send = func(address string) (*http.Response, error) { return client.PostForm(address, form) }
		}
		answer, err := send("https://" + y.lab.Addr(host) + ":7400/" + path)
		y.must(err)
		defer answer.Body.Close()
		if body, err := io.ReadAll(answer.Body); err != nil || !strings.Contains(string(body), want) {
			y.Errorf("%s lacks %q: %v, %s: %s", path, want, err, answer.Status, body[max(len(body)-1500, 0):])
		}
	}
}
