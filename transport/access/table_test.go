package access

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

var update = flag.Bool("update", false, "rewrite the table in DESIGN.md")

func (r row) all() names { return slices.Concat(r.reads, r.reports, r.changes) }

func proved(role string) wire.Principal {
	return wire.Principal{Role: role, Auth: "tls", TLS: new(tls.ConnectionState), Identity: &api.Identity{Role: role, Name: "x"}}
}

// requestNames are the constants of package api that have their own name as their value.
func requestNames(t *testing.T) (found names) {
	files, err := filepath.Glob("../api/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range files {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
				if value, ok := spec.Values[0].(*ast.BasicLit); ok && value.Value == strconv.Quote(spec.Names[0].Name) {
					found = append(found, spec.Names[0].Name)
				}
			}
		}
	}
	return found
}

func TestEachRequestHasOneRow(t *testing.T) {
	declared := requestNames(t)
	for _, name := range declared {
		if name != api.Hello && requestRows[name] == nil && orderRows[name] == nil {
			t.Errorf("api.%s has no row in table.go, so nobody may send it", name)
		}
	}
	for _, rows := range [][]row{requests, orders} {
		seen := map[string]bool{}
		for _, r := range rows {
			for _, name := range r.all() {
				if seen[name] || !slices.Contains(declared, name) {
					t.Errorf("%s has two rows, or is no request of package api", name)
				}
				seen[name] = true
			}
		}
	}
}

// accepted asks judge for each role, as the caller that as makes of it.
func accepted(t *testing.T, judge func(wire.Principal, string) error, request string, as func(string) wire.Principal) (list []string) {
	for _, role := range roleNames {
		switch code, _ := api.CodeOf(judge(as(role), request)); code {
		case api.OK:
			list = append(list, role)
		case api.Forbidden, api.PlainRefused:
		default:
			t.Errorf("%s of a %s is refused with the code %d", request, role, code)
		}
	}
	return list
}

// The page's table is made from the verdicts for every role and every request. A change of rights thus shows in a review.
func TestRolesPage(t *testing.T) {
	const path, begin = "DESIGN.md", "| Topic | Roles | Requests |\n"
	table := begin + "|---|---|---|\n"
	for _, part := range []struct {
		rows  []row
		judge func(wire.Principal, string) error
	}{{requests, Judge}, {orders, JudgeOrder}} {
		for _, r := range part.rows {
			who := func(request string) string {
				with := accepted(t, part.judge, request, proved)
				without := accepted(t, part.judge, request, func(role string) wire.Principal { return wire.Principal{Role: role} })
				text := strings.Join(with, ", ")
				if len(with) == len(roleNames) {
					text = "all"
				}
				switch {
				case r.needs == encryption && without == nil:
					return text + "; over TLS"
				case r.needs == proof && without == nil:
					return text + "; with a certificate or a token"
				case without == nil:
					return text + "; with a certificate"
				case !slices.Equal(with, without):
					return text + " (plain: " + strings.Join(without, ", ") + ")"
				}
				return text
			}
			all := r.all()
			if i := slices.IndexFunc(all, func(request string) bool { return who(request) != who(all[0]) }); i >= 0 {
				t.Errorf("%s and %s share a row, but not their roles", all[0], all[i])
			}
			table += fmt.Sprintf("| %s | %s | `%s` |\n", r.topic, who(all[0]), strings.Join(all, "`, `"))
		}
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(page), begin)
	if *update {
		if err := os.WriteFile(path, []byte(head+table), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != head+table {
		t.Error("DESIGN.md differs from the table: run `go test ./transport/access -update`, and review the difference")
	}
}

// These promises of SECURITY.md hold for every row, also for a future one.
func TestPromises(t *testing.T) {
	reporting := proved(api.RoleProxy)
	reporting.Role = api.RoleViewer
	for request, r := range requestRows {
		may := func(role string) bool { return Judge(proved(role), request) == nil }
		open := slices.Contains(names{api.NodeStatus, api.TrustEnrol, api.HostJoin, api.SiteCall, api.TrustRenew}, request) // three need a token or a key; the last renews the caller's own certificate
		for broken, wrong := range map[string]bool{
			"a viewer only reads":             may(api.RoleViewer) && !slices.Contains(r.reads, request),
			"a viewer reads no secrets":       may(api.RoleViewer) && slices.Contains(names{api.SnapshotSave, api.DebugFetch, api.DebugRelay, api.ServerErrorLog, api.ServerVariables, api.DirectoryFetch, api.SecretGet}, request),
			"a client uses only sections":     may(api.RoleClient) && r.topic != "Sections",
			"a node touches no host group":    may(api.RoleNode) && r.topic != "Services and tunnels" && r.topic != "Trust",
			"an agent orders nothing":         may(api.RoleAgent) && Changes(request) && r.topic != "Trust" && request != api.AdoptGTIDs, // which changes no data
			"no daemon of MySQL has sections": (may(api.RoleAgent) || may(api.RoleProxy)) && r.topic == "Sections",
			"a reporter reads only the view":  Judge(reporting, request) == nil && request != api.ClusterView && request != api.MonitorUpstream,
			"an unknown role sends nothing":   Judge(wire.Principal{Role: "king"}, request) == nil,
			"trust changes need an identity":  r.topic == "Trust" && Changes(request) && r.needs != certificate,
		} {
			if wrong && !open {
				t.Errorf("%s breaks the promise: %s", request, broken)
			}
		}
	}
}

func TestGuard(t *testing.T) {
	var log strings.Builder
	served := func(context.Context, *wire.Request) (*wire.Response, error) { return nil, nil }
	serve := Guard(Judge, wire.Handlers{api.NodeStatus: served, api.SwitchStart: served, "Rowless": served}, hclog.New(&hclog.LoggerOptions{Output: &log}))
	for range 3 {
		for request, want := range map[string]api.Code{
			api.NodeStatus: api.OK, api.SwitchStart: api.Forbidden, "Rowless": api.Forbidden, "Unknown": api.UnknownRequest, api.ConfigPush: api.UnknownRequest,
		} {
			_, err := serve(t.Context(), &wire.Request{Name: request})
			if code, _ := api.CodeOf(err); code != want {
				t.Errorf("%s: %v, want the code %d", request, err, want)
			}
		}
	}
	if n := strings.Count(log.String(), "refused a request"); n != 2 {
		t.Errorf("%d lines for two kinds of refusals:\n%s", n, &log)
	}
}

func TestRefusalsAreBounded(t *testing.T) {
	var log strings.Builder
	refusals := NewRefusals(hclog.New(&hclog.LoggerOptions{Output: &log}))
	for i := range 3 * maxRefusals {
		refusals.Log(api.SwitchStart, wire.Principal{ID: strconv.Itoa(i)}, errors.New("no"))
	}
	if n := strings.Count(log.String(), "\n"); n != maxRefusals {
		t.Errorf("%d lines, want %d", n, maxRefusals)
	}
}
