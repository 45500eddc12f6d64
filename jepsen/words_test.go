package jepsen

import (
	"fmt"
	"go/ast"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// term pairs a regular expression for a word that zero's texts avoid with the word that DBAs use.
type term struct{ avoided, write string }

// terms has only the words that have no other sense here. "Recorded", "series", "frozen", "replay" and "key" need a reader.
var terms = []term{
	{`service address(es)?`, "virtual IP"},
	{`recorded replicas?`, "semi-sync replica"},
	{`recorded set`, "semi-sync set"},
	{`datasources?`, "server"},
	{`observers?`, "read replica"},
	{`(writes?|writing|written|wrote) alone`, "asynchronous fallback"},
	{`hands[ -]off|zero's hands|server maintenance`, "maintenance mode"},
	{`brake`, "pause failover"},
	{`strangers?`, "unmanaged replica"},
	{`drills?`, "restore test"},
	{`rewinds?|rewound`, "in-place PITR"},
	{`editions?`, "defaults version"},
	{`release series`, "major version"},
	{`figures`, "metrics"},
	{`network gaps?`, "network partition"},
	{`survey(s|ed)?`, "preflight check"},
	{`rosters?`, "certificate list"},
	{`stamps?`, "fencing token"},
	{`mend(s|ed)?`, "fix"},
	{`mail (address|server)|by mail`, "email"},
	{`lost its memory`, "its state file is lost"},
	{`found(s|ed) (a|its own) fleet`, "create a cluster"},
}

// wordLayers leaves out fsm. Its texts, including its refusals, enter the state, which must be equal on keepers of different releases.
var wordLayers = []string{"agent", "cli", "cluster", "proxy", "transport"}

// keptPhrase is a whole string literal that keeps an avoided word in a folder or file.
type keptPhrase struct{ place, text string }

var keptPhrases = []keptPhrase{
	// Names of checks, which switch records store. phrase.CheckTitle words them for people.
	{components + "switching", "every recorded replica can be asked"},
	{components + "switching", "the candidate is a recorded replica"},
	{components + "switching", "only recorded replicas acknowledged"},
	{components + "switching", "every datasource is a server of its own"},
	{components + "switching", "an operator promotes an observer"},

	// Other released values: a step of setup, and a configuration's comment.
	{"cli/internal/setup/service_address.go", "service address"},
	{"cli/ctl/internal/configs/edition.go", "edition "},
	{"cli/ctl/internal/importer/import.go", "edition: %d\n"},

	// Not sentences: the prefix of a signed message, and the JSON members that an event keeps.
	{"transport/trust/seal.go", "zero roster seal 1\x00"},
	{components + "events", "role name cluster datasource node replace standing"},

	// The stamp of a block of monitoring history is no fencing token.
	{"cluster/keeper/monitor/history", "%s: the answer is not a stamp"},
	{"cluster/keeper/monitor/history", "%s: the fence %d is not a stamp"},
}

var (
	// releasedName matches what may spell an avoided word: code, a quoted word, a command, a usage line and a YAML key.
	releasedName = regexp.MustCompile("`[^`]*`" + `|"[\w-]+"|\b(backup (drill|rewind)|config edition|group hands-off|zeroctl brake)\b|` +
		`^[a-z-]+ (GROUP|on\|off)|(?m:^ *[a-z_]+:$)`)
	// markup matches what a template does not show as a sentence.
	markup = regexp.MustCompile(`(?s)<code>.*?</code>|\{\{.*?\}\}|<[^>]*>`)
	// templateText matches a string in an attribute or an action.
	templateText = regexp.MustCompile(`"[^"{}<>]*"`)
	docTag       = regexp.MustCompile(`\bdoc:"([^"]*)"`)
	// avoidedWord has one group for each term. A word that is joined to another, as in a flag, a key or a path, is a name.
	avoidedWord = func() *regexp.Regexp {
		var groups []string
		for _, t := range terms {
			groups = append(groups, "("+strings.ReplaceAll(t.avoided, "(", "(?:")+")")
		}
		return regexp.MustCompile(`(?i)(?:^|[^\w./-])(?:` + strings.Join(groups, "|") + `)(?:$|[^\w./=-]|\.(?:\s|$))`)
	}()
)

// wrongWord describes the first avoided word of a text, or returns "".
func wrongWord(text string) string {
	found := avoidedWord.FindStringSubmatch(releasedName.ReplaceAllString(text, "_"))
	for i := 1; i < len(found); i++ {
		if found[i] != "" {
			return fmt.Sprintf("write %q for %q", terms[i-1].write, found[i])
		}
	}
	return ""
}

func wordRule(t *tree) (bad []string) {
	eachSentence(t, func(p keptPhrase, pos token.Pos) {
		if advice := wrongWord(p.text); advice != "" && !slices.ContainsFunc(keptPhrases, p.listedAs) {
			bad = append(bad, t.at(pos, "%s. Put a name in backquotes; list a stored phrase in keptPhrases", advice))
		}
	})
	for _, p := range t.files {
		if path.Ext(p) != ".html" || !within(p, "cli") {
			continue
		}
		page, err := fs.ReadFile(t.fsys, p)
		if err != nil {
			return append(bad, err.Error())
		}
		texts := markup.Split(string(page), -1)
		for _, quoted := range templateText.FindAllString(string(page), -1) {
			if strings.Contains(quoted, " ") {
				texts = append(texts, quoted)
			}
		}
		for _, text := range texts {
			if advice := wrongWord(text); advice != "" {
				bad = append(bad, p+": "+advice)
			}
		}
	}
	return bad
}

func (p keptPhrase) listedAs(row keptPhrase) bool {
	return p.text == row.text && within(p.place, row.place)
}

// eachSentence finds the products' string literals that have a space. Of a struct tag it takes only the description.
func eachSentence(t *tree, found func(keptPhrase, token.Pos)) {
	for _, f := range t.source {
		if f.test || f.dir == keepertest || !anyWithin(f.dir, wordLayers) || anyWithin(f.path, phraseReaders) || ast.IsGenerated(f.ast) {
			continue
		}
		for n := range ast.Preorder(f.ast) {
			literal, ok := n.(*ast.BasicLit)
			if !ok || literal.Kind != token.STRING {
				continue
			}
			text, _ := strconv.Unquote(literal.Value) // the parser has accepted it
			if doc := docTag.FindStringSubmatch(text); doc != nil {
				text = doc[1]
			}
			if strings.Contains(text, " ") {
				found(keptPhrase{f.path, text}, literal.Pos())
			}
		}
	}
}

func TestWordsAreThoseOfDBAs(t *testing.T) { obey(t, wordRule) }

func TestWordsThatAreKeptExist(t *testing.T) {
	unused := slices.Clone(keptPhrases)
	eachSentence(house(t), func(p keptPhrase, _ token.Pos) { unused = slices.DeleteFunc(unused, p.listedAs) })
	for _, row := range unused {
		t.Errorf("%s no longer has %q: restore the released spelling, or remove it from keptPhrases", row.place, row.text)
	}
}

func TestWordRuleCanFail(t *testing.T) {
	in := func(file, text string) map[string]string {
		return map[string]string{file: "package p\nconst s = " + strconv.Quote(text) + "\n"}
	}
	page := func(text string) map[string]string { return map[string]string{"cli/a.html": text} }
	canFail(t, wordRule, []badCase{
		{name: "a sentence", files: in("cli/a.go", "no host holds the service address"), want: `cli/a.go:2: write "virtual IP" for "service address"`},
		{name: "its first word", files: in("agent/a.go", "Mend that."), want: `"fix" for "Mend"`},
		{name: "its last word", files: in("proxy/a.go", "Make it an observer."), want: "read replica"},
		{name: "beside a command", files: in("cli/a.go", "`zeroctl backup drill` runs a drill"), want: "restore test"},
		{name: "a description", files: in("cli/a.go", `json:"n" doc:"the roster's size"`), want: "certificate list"},
		{name: "a template", files: page(`<th>Datasource</th>`), want: `cli/a.html: write "server"`},
		{name: "a template's argument", files: page(`{{template "tag" list "note" "own figures"}}`), want: "metrics"},
		{name: "kept for another place", files: in("cli/a.go", "service address"), want: "virtual IP"},
		{name: "kept", files: in("cli/internal/setup/service_address.go", "service address")},
		{name: "commands", files: in("cli/a.go", "run zeroctl backup rewind orders, or `brake off`")},
		{name: "a usage line", files: in("cli/a.go", "drill GROUP")},
		{name: "flags and keys", files: in("cli/a.go", "give --observer, --backup-drill-dir, drill_every or `edition`")},
		{name: "a longer word", files: in("cli/a.go", "we recommend a timestamp")},
		{name: "a code", files: in("cli/a.go", "stranger")},
		{name: "names in a template", files: page(`<a id="hands-off" href="{{link "do" "brake"}}">{{.Drill}} <code>edition</code></a>`)},
		{name: "the state machine", files: in("fsm/a.go", "it is an observer")},
		{name: "a test", files: in("cli/a_test.go", "it is an observer")},
	})
}
