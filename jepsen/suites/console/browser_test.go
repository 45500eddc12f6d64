package console

import (
	"bytes"
	"context"
	_ "embed"
	"flag"
	"fmt"
	"image"
	"image/draw"
	"image/png"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var (
	long     = flag.Bool("long", false, "hold the console to its stated times, and wait for a drill")
	pictures = flag.String("pictures", "", "directory that gets the screenshots which the manual shows; they need the font Inter (fonts-inter)")
)

// patience bounds each wait.
const patience = testkit.Patience(time.Minute)

//go:embed testdata/axe.min.js
var axe string

// reserve waits for a place on the machine. The stated times hold only while no other fleet runs.
func reserve(t *testing.T) {
	t.Helper()
	cost := fleet.Loaded
	if *long {
		cost = fleet.Machine
	}
	fleet.Reserve(t, cost)
}

// within fails a time above the stated one. Without -long it allows ten times as much, because other tests share the machine.
func within(t *testing.T, what string, took, stated time.Duration) {
	t.Helper()
	t.Logf("%s: %v", what, took.Round(time.Millisecond))
	if !*long {
		stated *= 10
	}
	if took > stated {
		testkit.MissedSpeed(t, "%s took %v, want at most %v", what, took, stated)
	}
}

// startBrowser starts a Chromium that can resolve no name.
func startBrowser(t *testing.T) context.Context {
	t.Helper()
	testkit.Need(t, "chromium")
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.DisableGPU, chromedp.WSURLReadTimeout(2*time.Duration(patience)),

		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), chromedp.Flag("hide-scrollbars", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	allocator, free := chromedp.NewExecAllocator(context.WithoutCancel(t.Context()), options...)
	t.Cleanup(free)
	browser, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	if err := chromedp.Do(browser); err != nil {
		t.Fatal(err)
	}
	// A Chromium that is killed leaves a temporary directory behind.
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(browser, 10*time.Second)
		defer cancel()
		if err := chromedp.Cancel(ctx); err != nil {
			t.Logf("Chromium did not close by itself: %v", err)
		}
	})
	return browser
}

// tab is a window that shows one console.
type tab struct {
	*testing.T
	ctx   context.Context
	base  string // the console's address
	close func()
}

// newTab opens a window. Until it closes, its script errors and its requests to other addresses fail the test.
func newTab(t *testing.T, browser context.Context, base string) *tab {
	t.Helper()
	return watchedTab(t, browser, base, t.Errorf)
}

// refusal is Chromium's message for an answer with which the console refuses a form, or says that the keepers did not answer.
var refusal = regexp.MustCompile(`status of (409|502|503)`)

// watchedTab opens a window, and calls fault for each script error and each request to another address.
func watchedTab(t *testing.T, browser context.Context, base string, fault func(string, ...any)) *tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	var readers sync.WaitGroup
	p := &tab{T: t, ctx: ctx, base: base, close: func() { cancel(); readers.Wait() }}
	t.Cleanup(p.close)
	messages, requests := chromedp.Console(ctx), chromedp.Events(ctx, network.RequestWillBeSent)
	readers.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			refused := m.Source == "network" && refusal.MatchString(m.Text)
			if (m.IsException() || m.Type == chromedp.ConsoleError) && !refused && !leaving(m.Text) {
				fault("the page has an error: %s (%s:%d)", m, m.URL, m.Line)
			}
		}
	})
	readers.Go(func() {
		for r, err := range requests {
			if err != nil {
				return
			}
			if !strings.HasPrefix(r.Request.URL, base) {
				fault("%s asks for %s", r.DocumentURL, r.Request.URL)
			}
		}
	})
	p.resize(false)
	return p
}

// leaving reports whether a message is that of a refresh which a navigation has cut off.
func leaving(message string) bool { return strings.Contains(message, "Failed to fetch") }

func (p *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	p.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, time.Duration(patience))
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.Fatal(err)
	}
}

func eval[T any](p *tab, script string) T {
	p.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, time.Duration(patience))
	defer cancel()
	value, err := chromedp.Run(ctx, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
	if err != nil {
		p.Fatalf("%.80s: %v", script, err)
	}
	return value
}

func (p *tab) open(page string) *tab {
	p.Helper()
	p.do(chromedp.Navigate(p.base + page))
	return p
}

// until waits for a condition in JavaScript, also across a navigation.
func (p *tab) until(condition string) *tab {
	p.Helper()
	patience.Await(p.T, condition, func(context.Context) error {
		ctx, cancel := context.WithTimeout(p.ctx, 10*time.Second)
		defer cancel()
		text, err := chromedp.Run(ctx, chromedp.Evaluate[string](`document.readyState == "complete" && (`+condition+`) ? "" : "the page says: " + document.body.innerText`))
		if err == nil && text != "" {
			err = fmt.Errorf("%.3000s", strings.Join(strings.Fields(text), " "))
		}
		return err
	})
	return p
}

// shows waits until a person can read all the phrases.
func (p *tab) shows(phrases ...string) *tab {
	p.Helper()
	for i, phrase := range phrases {
		phrases[i] = fmt.Sprintf("document.body.innerText.replace(/\\s+/g, ' ').includes(%q)", phrase)
	}
	return p.until(strings.Join(phrases, " && "))
}

func (p *tab) has(selector string) *tab {
	p.Helper()
	return p.until(fmt.Sprintf("document.querySelector(%q)", selector))
}

// reopen loads a page that does not refresh itself until it has an element.
func (p *tab) reopen(page, selector string) *tab {
	p.Helper()
	patience.Await(p.T, page+" has "+selector, func(context.Context) error {
		if text := eval[string](p.open(page), fmt.Sprintf(`document.querySelector(%q) ? "" : document.body.innerText`, selector)); text != "" {
			return fmt.Errorf("the page says: %s", text)
		}
		return nil
	})
	return p
}

// press reaches an element by the Tab key alone, and types there.
func (p *tab) press(selector, keys string) *tab {
	p.Helper()
	p.has(selector)
	for range 100 {
		if eval[bool](p, fmt.Sprintf("document.activeElement.matches(%q)", selector)) {
			p.do(chromedp.KeyEvent(keys))
			return p
		}
		p.do(chromedp.KeyEvent(kb.Tab))
	}
	p.Fatalf("the Tab key does not reach %s", selector)
	return p
}

// click activates an element wherever a refresh has put it.
func (p *tab) click(selector string) *tab {
	p.Helper()
	return p.until(fmt.Sprintf("(e => e && !e.click())(document.querySelector(%q))", selector))
}

// confirm gives the reason, if the page takes one, and runs the page's action.
func (p *tab) confirm(reason string) *tab {
	p.Helper()
	eval[bool](p.has("#run"), fmt.Sprintf(`(document.getElementById("reason") ?? {}).value = %q, true`, reason))
	return p.click("#run")
}

func (p *tab) resize(phone bool) {
	p.Helper()
	if phone {
		p.do(chromedp.EmulateViewport(390, 800))
	} else {
		p.do(chromedp.EmulateViewport(1280, 640))
	}
}

func (p *tab) scheme(name string) {
	p.Helper()
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name}}}
	if _, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia, media); err != nil {
		p.Fatal(err)
	}
}

// axeRun stops the refreshes while axe looks, because axe misjudges elements that change under it.
const axeRun = `(async () => {
	const hold = event => event.preventDefault();
	document.addEventListener("htmx:after:request", hold);
	const style = document.documentElement.classList;
	style.toggle = () => {};
	const found = await axe.run({resultTypes: ["violations"], preload: false});
	delete style.toggle;
	document.removeEventListener("htmx:after:request", hold);
	return found.violations.filter(v => ["serious", "critical"].includes(v.impact)).map(v => v.id + ": " + v.nodes[0].html + ": " + v.nodes[0].failureSummary);
})()`

// judge waits for news and the charts. Then it takes the page's screenshot, and audits the page.
func (p *tab) judge(name string) *tab {
	p.Helper()
	p.until(`!document.documentElement.classList.contains("lost") && (!document.querySelector("[data-charts]") || document.querySelector(".uplot"))`)
	p.photograph("console-" + name + ".png")
	return p.audit(name)
}

// photograph takes a screenshot if the manual shows it. Only -pictures writes it to a file.
func (p *tab) photograph(file string) {
	p.Helper()
	manual, err := os.ReadFile("../../../docs/operate/console.md")
	must(p.T, err)
	if !strings.Contains(string(manual), file) {
		return
	}
	p.savePicture(file, p.screenshot())
}

func (p *tab) screenshot() []byte {
	p.Helper()
	// The window grows to the page's height, so that the navigation reaches the bottom.
	size := eval[[]int64](p, "[innerWidth, innerHeight, document.documentElement.scrollHeight]")
	p.do(chromedp.EmulateViewport(size[0], size[2]))
	ctx, cancel := context.WithTimeout(p.ctx, time.Duration(patience))
	defer cancel()
	picture, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
	must(p.T, err)
	p.do(chromedp.EmulateViewport(size[0], size[1]))
	return picture
}

func (p *tab) savePicture(file string, picture []byte) {
	p.Helper()
	if *pictures != "" {
		must(p.T, os.WriteFile(filepath.Join(*pictures, file), picture, 0o644))
	}
}

// photographTop takes the README's picture: the page without its navigation, from the top to the end of an element.
func (p *tab) photographTop(file, selector string) *tab {
	p.Helper()
	const margin = 14 // less than the gap to the next card
	box := eval[[]int](p, `(r => [r.left, r.right, r.bottom + scrollY].map(Math.round))(document.querySelector("`+selector+`").getBoundingClientRect())`)
	whole, err := png.Decode(bytes.NewReader(p.screenshot()))
	must(p.T, err)
	top := image.NewRGBA(image.Rect(box[0]-margin, 0, box[1]+margin, box[2]+margin))
	draw.Draw(top, top.Rect, whole, top.Rect.Min, draw.Src)
	var picture bytes.Buffer
	must(p.T, png.Encode(&picture, top))
	p.savePicture(file, picture.Bytes())
	return p
}

// markupOr returns a text with markup, which a page must show as text. The manual's pictures get the ordinary text instead.
func markupOr(markup, ordinary string) string {
	if *pictures != "" {
		return ordinary
	}
	return markup
}

// mainPages are those that axe checks under -short too. Each check takes seconds.
var mainPages = []string{"login", "group", "checks", "trouble"}

// audit checks the page with axe, and for its width.
func (p *tab) audit(name string) *tab {
	p.Helper()
	p.until("document.documentElement.scrollWidth <= innerWidth")
	if testing.Short() && !slices.Contains(mainPages, name) {
		return p
	}
	if !eval[bool](p, `"axe" in window`) {
		eval[bool](p, axe+";true")
	}
	for _, violation := range eval[[]string](p, axeRun) {
		p.Errorf("%s: axe finds %s", name, violation)
	}
	return p
}

// judgeDarkPhone is judge for the dark colours on a narrow screen.
func (p *tab) judgeDarkPhone(name string) *tab {
	p.Helper()
	p.scheme("dark")
	p.resize(true)
	p.judge(name + "-phone")
	p.scheme("light")
	p.resize(false)
	return p
}

// TestFaultsAreSeen is the control: a page with a script error, a request to another address and a nameless button.
func TestFaultsAreSeen(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(other.Close)
	own := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `<!doctype html><button></button><img alt="" src="`+other.URL+`/picture"><script>misspelled()</script>`)
	}))
	t.Cleanup(own.Close)
	var mu sync.Mutex
	var faults string
	p := watchedTab(t, startBrowser(t), own.URL+"/", func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		faults += fmt.Sprintf(format+"\n", args...)
	}).open("")
	patience.Await(t, "both faults", func(context.Context) error {
		mu.Lock()
		defer mu.Unlock()
		if !strings.Contains(faults, "misspelled") || !strings.Contains(faults, "asks for "+other.URL) {
			return fmt.Errorf("the faults are %q", faults)
		}
		return nil
	})
	eval[bool](p, axe+";true")
	if found := strings.Join(eval[[]string](p, axeRun), "\n"); !strings.Contains(found, "button-name") {
		t.Errorf("axe finds only %q", found)
	}
}
