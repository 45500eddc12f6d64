package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
)

// mediaWiki is where .ci/applications.sh unpacks it.
var mediaWiki = absolute(filepath.Join(root, "bin/mediawiki/usr/share/mediawiki"))

const (
	wikiDatabase = "mirror_wiki"
	// pagesPerEditor: an editor creates so many pages, and then changes them in turn.
	pagesPerEditor = 5
)

// wikiSettings follow those of the installer. The wiki calls nobody, limits no editor, and logs each error of a request's later work.
const wikiSettings = `
$wgPingback = $wgUseInstantCommons = $wgEnableEmail = $wgEnableDnsBlacklist = false;
$wgRateLimits = [];
$wgShowExceptionDetails = true;
$wgCacheDirectory = __DIR__ . '/cache';
$wgUploadDirectory = __DIR__ . '/images';
$wgDBerrorLog = __DIR__ . '/errors.log';
foreach (['exception', 'fatal', 'DeferredUpdates', 'runJobs', 'objectcache', 'SQLBagOStuff'] as $channel) {
	$wgDebugLogGroups[$channel] = ['destination' => $wgDBerrorLog, 'level' => 'error'];
}
`

// wiki is a MediaWiki that was installed through a proxy, behind PHP's web server.
type wiki struct {
	dir, url string
	web      *http.Client

	mu    sync.Mutex
	edits []edit // confirmed
}

type edit struct {
	Result   string `json:"result"`
	Page     int    `json:"pageid"`
	Revision int    `json:"newrevid"`
	category string
}

func (w *wiki) settings() string {
	return "MW_CONFIG_FILE=" + filepath.Join(w.dir, "LocalSettings.php")
}

// newWiki installs a wiki with the installer's defaults, and serves it.
func (s *scene) newWiki(t *testing.T, ctx context.Context) *wiki {
	t.Helper()
	ports, err := s.Fleet.FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprint("127.0.0.1:", ports[0])
	w := &wiki{dir: filepath.Join(s.Fleet.Dir(), wikiDatabase), url: "http://" + address,
		web: &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}}
	if err := errors.Join(os.Mkdir(w.dir, 0o700), s.Servers[0].Exec(ctx, "CREATE DATABASE "+wikiDatabase)); err != nil {
		t.Fatal(err)
	}
	s.maintain(t, ctx, w, "install.php", "--dbserver", s.Proxies[0].MySQL(), "--dbname", wikiDatabase, "--dbuser", stage.AppUser, "--dbpass", s.Password(),
		"--confpath", w.dir, "--server", w.url, "--scriptpath", "", "--skins", "MonoBook", "--pass", "a password of the wiki", "Mirror", "Admin")
	file := filepath.Join(w.dir, "LocalSettings.php")
	installed, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, append(installed, wikiSettings...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	server, err := s.Fleet.NewProc(fleet.ProcConfig{
		Name: "php", Path: "php", Args: []string{"-S", address, "-t", mediaWiki}, Env: []string{w.settings(), "PHP_CLI_SERVER_WORKERS=3"}, KillOnClose: true,
		Ready: func(ctx context.Context) error {
			nc, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err != nil {
				return err
			}
			return nc.Close()
		},
	})
	if err == nil {
		err = server.Start(ctx)
	}
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// maintain runs one of MediaWiki's scripts.
func (s *scene) maintain(t *testing.T, ctx context.Context, w *wiki, script string, args ...string) {
	t.Helper()
	result, err := s.Fleet.Run(ctx, "env", append([]string{w.settings(), "php", filepath.Join(mediaWiki, "maintenance", script)}, args...)...)
	if err != nil || result.Code != 0 {
		t.Fatalf("%s: exit %d, %v\n%s%s", script, result.Code, err, result.Stdout, result.Stderr)
	}
}

// post returns the body of a good answer.
func (w *wiki) post(ctx context.Context, path string, form url.Values) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url+path, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := w.web.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %.2000s", path, response.Status, body)
	}
	return body, err
}

// editAndRead saves an editor's nth text, which has a link and a category of its own, and reads the page.
func (w *wiki) editAndRead(ctx context.Context, editor, n int) error {
	title, category := fmt.Sprintf("Page_%d_%d", editor, n%pagesPerEditor), fmt.Sprintf("Edit_%d_%d", editor, n)
	words := "The words of " + category + "."
	body, err := w.post(ctx, "/api.php", url.Values{
		"action": {"edit"}, "format": {"json"}, "title": {title}, "token": {`+\`},
		"text": {fmt.Sprintf("%s [[Target %s]] [[Category:%[2]s]]", words, category)},
	})
	if err != nil {
		return err
	}
	var answer struct{ Edit edit }
	if err := json.Unmarshal(body, &answer); err != nil || answer.Edit.Result != "Success" {
		return fmt.Errorf("the edit of %s is answered with %.2000s", title, body)
	}
	answer.Edit.category = category
	w.mu.Lock()
	w.edits = append(w.edits, answer.Edit)
	w.mu.Unlock()
	if body, err = w.post(ctx, "/index.php?title="+title, nil); err == nil && !strings.Contains(string(body), words) {
		err = fmt.Errorf("%s does not show %q", title, words)
	}
	return err
}

func (w *wiki) confirmed() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.edits)
}

// verifyWiki compares the confirmed edits with the primary's tables, and reads the wiki's log.
func (s *scene) verifyWiki(t *testing.T, ctx context.Context, w *wiki, primary *fleet.Maria) {
	s.maintain(t, ctx, w, "runJobs.php")
	latest := map[int]string{}
	for _, e := range w.edits {
		latest[e.Page] = e.category
		n, err := primary.Value(ctx, "SELECT COUNT(*) FROM "+wikiDatabase+".revision WHERE rev_id=? AND rev_page=?", e.Revision, e.Page)
		if err != nil || n != "1" {
			t.Errorf("the confirmed revision %d is missing: %v", e.Revision, err)
		}
	}
	for page, category := range latest {
		got, err := primary.Value(ctx, "SELECT IFNULL(GROUP_CONCAT(cl_to),'') FROM "+wikiDatabase+".categorylinks WHERE cl_from=?", page)
		if err != nil || got != category {
			t.Errorf("page %d is in the categories %q, want %s: %v", page, got, category, err)
		}
	}
	file := filepath.Join(w.dir, "errors.log")
	if log, err := os.ReadFile(file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("MediaWiki has logged errors (%v):\n%.6000s", err, log)
	}
	// The control: a failed query must reach that log.
	_, err := s.Fleet.Run(ctx, "env", w.settings(), "php", filepath.Join(mediaWiki, "maintenance/sql.php"), "--query", "SELECT * FROM nowhere")
	if log, unread := os.ReadFile(file); err != nil || !strings.Contains(string(log), "nowhere") {
		t.Errorf("MediaWiki does not log a failed query: %v", errors.Join(err, unread))
	}
}
