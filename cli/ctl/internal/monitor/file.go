package monitor

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
	"github.com/spf13/pflag"

	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/input"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/literal"
)

const (
	maxFileIssues = 20
	maxFileNodes  = 3_000_000 // after aliases are expanded
)

// monitorFile reads an imported file. It walks the syntax tree, because a decoder would turn the text 1.10 into 1.1.
type monitorFile struct {
	request api.MonitorPutRequest
	anchors map[string]ast.Node
	aliases map[ast.Node]ast.Node
	nodes   int
	objects int
	issues  []conf.Issue
}

// parseMonitorFile reads every document of a file. bare, if not nil, is the kind of a document that is a list.
func parseMonitorFile(name string, content []byte, bare *monitorForm) (request api.MonitorPutRequest, err error) {
	if !utf8.Valid(content) || slices.Contains(content, 0) {
		return request, exit.BadInputf("%s is not UTF-8 text; save the file as UTF-8", name)
	}
	f := monitorFile{anchors: map[string]ast.Node{}, aliases: map[ast.Node]ast.Node{}}
	documents, err := parseYAML(strings.ReplaceAll(strings.TrimPrefix(string(content), "\ufeff"), "\r\n", "\n"))
	if syntax, ok := errors.AsType[yaml.Error](err); ok {
		f.fail(syntax.GetToken(), "not valid YAML: %s; text with [ ] { } or a colon may need quotes", syntax.GetMessage())
	} else if err != nil {
		return request, exit.BadInputf("%s: %w", name, err)
	}
	for _, d := range documents {
		f.document(d.Body, bare)
	}
	if len(f.issues) > 0 {
		if line, column, advice := literal.Stray(string(content)); line > 0 {
			f.issues = append(f.issues, conf.Issue{Line: line, Column: column, Msg: advice})
		}
		return request, input.InvalidFile(name, &conf.Errors{Issues: f.issues})
	}
	if f.objects == 0 {
		return request, exit.BadInputf("%s has nothing to import", name)
	}
	if err := f.request.Normalize(); err != nil {
		return request, exit.BadInputf("%s: %w", name, err)
	}
	return f.request, nil
}

func parseYAML(text string) (documents []*ast.DocumentNode, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the YAML parser failed: %v", r)
		}
	}()
	// The library misreads folded text that ends without a newline.
	file, err := parser.Parse(settings.Tokens(text+"\n"), 0)
	if err != nil {
		return nil, err
	}
	return file.Docs, nil
}

func (f *monitorFile) fail(at *token.Token, format string, args ...any) {
	issue := conf.Issue{Line: 1, Column: 1, Msg: fmt.Sprintf(format, args...)}
	if at != nil && at.Position != nil {
		issue.Line, issue.Column = at.Position.Line, at.Position.Column
	}
	if len(f.issues) < maxFileIssues && !slices.Contains(f.issues, issue) {
		f.issues = append(f.issues, issue)
	}
}

// Visit binds each alias to the last anchor of its name before it.
func (f *monitorFile) Visit(n ast.Node) ast.Visitor {
	switch n := n.(type) {
	case *ast.AnchorNode:
		f.anchors[n.Name.String()] = n.Value
	case *ast.AliasNode:
		if f.aliases[n] = f.anchors[n.Value.String()]; f.aliases[n] == nil {
			f.fail(n.GetToken(), "no anchor &%s precedes this alias", n.Value)
		}
	}
	return f
}

// resolve returns the node behind an anchor or an alias.
func (f *monitorFile) resolve(n ast.Node) ast.Node {
	if anchor, ok := n.(*ast.AnchorNode); ok {
		return anchor.Value
	}
	if target := f.aliases[n]; target != nil {
		return target
	}
	return n
}

// elements returns the resolved elements of a list. Null is an empty list, and any other node is a list of one.
func (f *monitorFile) elements(n ast.Node) []ast.Node {
	list := []ast.Node{n}
	switch n := f.resolve(n).(type) {
	case *ast.NullNode:
		return nil
	case *ast.SequenceNode:
		list = n.Values
	}
	if f.nodes += len(list); f.nodes > maxFileNodes {
		f.fail(nil, "the file expands to more than %d values", maxFileNodes)
		return nil
	}
	return lists.Map(list, f.resolve)
}

func formOf(list string, forms ...*monitorForm) *monitorForm {
	if i := slices.IndexFunc(forms, func(form *monitorForm) bool { return form.list == list }); i >= 0 {
		return forms[i]
	}
	return nil
}

func (f *monitorFile) document(body ast.Node, bare *monitorForm) {
	if body == nil || body.Type() == ast.DirectiveType {
		return
	}
	ast.Walk(f, body)
	const want = "want the keys proxies, hosts, items, macros or rules"
	switch mapping, ok := body.(*ast.MappingNode); {
	case ok:
		for _, pair := range mapping.Values {
			key := pair.Key.GetToken()
			if form := formOf(key.Value, proxyForm, hostForm, itemForm, macroForm, ruleForm); form != nil {
				f.list(form, pair.Value, "")
			} else if key.Value == "zabbix_export" {
				f.fail(key, "an export of Zabbix cannot be imported; "+want)
			} else {
				f.fail(key, "unknown key %q; "+want, key.Value)
			}
		}
	case bare != nil:
		f.list(bare, body, "")
	default:
		f.fail(body.GetToken(), want)
	}
}

// list reads objects. An element may itself be a list, so a host can combine shared items with its own.
func (f *monitorFile) list(form *monitorForm, n ast.Node, host string) {
	for _, element := range f.elements(n) {
		for _, n := range f.elements(element) {
			if mapping, ok := n.(*ast.MappingNode); !ok {
				f.fail(n.GetToken(), "%s: want a mapping, such as %s: VALUE", form.kind, form.args[len(form.args)-1])
			} else if len(f.issues) < maxFileIssues {
				f.object(form, mapping, host)
			}
		}
	}
}

// object reads one object. host is the name of the enclosing host, if there is one.
func (f *monitorFile) object(form *monitorForm, mapping *ast.MappingNode, host string) {
	f.objects++
	flags := pflag.NewFlagSet(form.kind, pflag.ContinueOnError)
	add, args := form.bind(flags), make([]string, len(form.args))
	settings.Extend(flags)
	for i, name := range form.args {
		flags.StringVar(&args[i], name, "", "")
	}
	var nested []*ast.MappingValueNode
	var err error
	for _, pair := range mapping.Values {
		key := pair.Key.GetToken()
		if form == hostForm && formOf(key.Value, itemForm, macroForm) != nil {
			nested = append(nested, pair)
		} else if wrong := f.set(flags, key.Value, pair.Value); wrong != nil {
			err = wrong
			f.fail(key, "%s: %v", key.Value, err)
		}
	}
	switch {
	case err != nil:
		return
	case host != "" && flags.Changed("host"):
		err = fmt.Errorf("the %s below a host take no key host", form.list)
	case host != "":
		err = flags.Set("host", host)
	}
	if err == nil {
		err = add(&f.request, args)
	}
	if err != nil {
		f.fail(mapping.GetToken(), "%v", err)
		return
	}
	for _, pair := range nested {
		f.list(formOf(pair.Key.GetToken().Value, itemForm, macroForm), pair.Value, args[0])
	}
}

// set gives a flag the text of a scalar, or of each scalar in a list.
func (f *monitorFile) set(flags *pflag.FlagSet, key string, value ast.Node) error {
	flag := flags.Lookup(key)
	if flag == nil {
		var known []string
		flags.VisitAll(func(flag *pflag.Flag) { known = append(known, flag.Name) })
		return fmt.Errorf("unknown key; want %s", strings.Join(known, ", "))
	}
	flag.Changed = true
	nodes := []ast.Node{f.resolve(value)}
	if _, repeatable := flag.Value.(pflag.SliceValue); repeatable {
		nodes = f.elements(value)
	}
	for _, n := range nodes {
		text := n.GetToken().Value
		switch n := n.(type) {
		case *ast.StringNode, *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode:
		case *ast.LiteralNode:
			text = n.Value.Value
		case *ast.NullNode:
			return errors.New("the value is missing")
		default:
			return errors.New("want one value; text that starts with a sign such as { or [ needs quotes")
		}
		switch err := flag.Value.Set(text); {
		case err != nil && flag.Value.Type() == "uint64":
			return errors.New("want a whole number")
		case err != nil:
			return err
		}
	}
	return nil
}
